// The files that the NestJS section of docs/store/frameworks.md leaves to its reader, with tests.

export const nestFiles: Record<string, string> = {
  "src/order.dto.ts": `
import { Type } from "class-transformer";
import { IsArray, IsEmail, IsString, Min, ValidateNested } from "class-validator";

export class LineDto {
  @IsString() sku!: string;
  @Min(1) quantity!: number;
}

export class OrderDto {
  @IsString() id!: string;
  @IsEmail() email!: string;
  @IsArray() @ValidateNested() @Type(() => LineDto) lines!: LineDto[];
}
`,
  "src/mail.module.ts": `
import { Injectable, Module } from "@nestjs/common";

@Injectable()
export class MailService {
  async send(email: string) {
    console.log(\`Mail to \${email}\`); // call your mail provider here
  }
}

@Module({ providers: [MailService], exports: [MailService] })
export class MailModule {}
`,
  "src/app.module.ts": `
import { Body, Controller, Get, Module, Param, Post, ValidationPipe } from "@nestjs/common";
import { APP_FILTER } from "@nestjs/core";
import { ErrorFilter } from "./error.filter";
import { OrderDto } from "./order.dto";
import { ShopModule, ShopService } from "./shop.module";

@Controller("orders")
export class OrdersController {
  constructor(private readonly shop: ShopService) {}

  @Post()
  place(@Body(new ValidationPipe({ transform: true, whitelist: true })) order: OrderDto) {
    return this.shop.store.commands.place(order);
  }

  @Get(":id")
  find(@Param("id") id: string) {
    return this.shop.store.queries.order(id);
  }
}

@Module({
  imports: [ShopModule],
  controllers: [OrdersController],
  providers: [{ provide: APP_FILTER, useClass: ErrorFilter }],
})
export class AppModule {}
`,
  "src/main.ts": `
import { NestFactory } from "@nestjs/core";
import { AppModule } from "./app.module";

async function bootstrap() {
  const app = await NestFactory.create(AppModule);
  app.enableShutdownHooks(); // Runs the hooks of ShopService on a signal.
  await app.listen(process.env.PORT ?? 3000, process.env.HOST ?? "0.0.0.0");
}
void bootstrap();
`,
  "src/shop.spec.ts": `
import { testStore } from "@octopii/store/testing";
import { defineShop } from "./shop";

it("retries a confirmation", async () => {
  const send = jest.fn().mockRejectedValueOnce(new Error("The mail service is down"));
  await using t = await testStore(defineShop({ send }));
  await t.commands.place({ id: "1", email: "ada@example.com", lines: [] });
  await t.advance(60_000);
  expect(send).toHaveBeenCalledTimes(2);
});
`,
  "test/app.e2e-spec.ts": `
import type { INestApplication } from "@nestjs/common";
import { Test } from "@nestjs/testing";
import request from "supertest";
import { AppModule } from "../src/app.module";
import { MailService } from "../src/mail.module";
import { ShopService } from "../src/shop.module";

const mail = { send: jest.fn() };
const order = { id: "1", email: "ada@example.com", lines: [{ sku: "tea", quantity: 2 }] };
const place = (body: object) => request(app.getHttpServer()).post("/orders").send(body);
let app: INestApplication;

beforeEach(async () => {
  const builder = Test.createTestingModule({ imports: [AppModule] });
  const module = await builder.overrideProvider(MailService).useValue(mail).compile();
  app = module.createNestApplication();
  await app.listen(0, "127.0.0.1");
});
afterEach(() => app.close());

it("places an order once, and confirms it", async () => {
  const { body } = await place(order).expect(201);
  await place(order).expect(409);
  await app.get(ShopService).store.jobs.wait(body.jobId);
  expect(mail.send).toHaveBeenCalledWith(order.email);
});

it("refuses an invalid line", () => place({ ...order, lines: [{ sku: "tea" }] }).expect(400));
`,
};
