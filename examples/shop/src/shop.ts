/** The state machine: the shop's data, and the functions that change and read it. */
import { defineStateMachine, listKeys, Rejection } from "@octopii/core";
import { z } from "zod";

/** `file` is the result of `files.upload`. The nodes keep it while the state refers to it. */
type Photo = { file: string; type: string };
type Product = { cents: number; stock: number; photo?: Photo; photoNumber?: number };
type Upload = { product: string; photo: Photo; number: number };
type Order = { customer: string; product: string; quantity: number; shippedBy?: number };

export const shop = defineStateMachine({
  name: "shop",
  release: 2,
  state: {
    products: new Map<string, Product>([
      ["tea", { cents: 450, stock: 10_000 }],
      ["coffee", { cents: 900, stock: 500 }],
      ["cocoa", { cents: 625, stock: 3 }],
    ]),
    orders: new Map<number, Order>([
      [1, { customer: "Grace", product: "coffee", quantity: 2 }],
      [2, { customer: "Leslie", product: "cocoa", quantity: 1 }],
      [3, { customer: "Barbara", product: "tea", quantity: 4 }],
    ]),
    unshipped: new Set([1, 2, 3]),
    uploadCount: 0,
  },

  // Commands run one at a time, and resolve once two of the three nodes have the change on disk.
  commands: {
    placeOrder: {
      input: z.object({
        customer: z.string().trim().min(1).max(80),
        product: z.string(),
        quantity: z.int().min(1).max(99),
      }),
      run({ products, orders, unshipped }, order) {
        const product = findProduct(products, order.product);
        if (product.stock < order.quantity)
          throw new Rejection("The stock is too low.", { code: "SOLD_OUT" });
        product.stock -= order.quantity;
        const number = orders.size + 1;
        orders.set(number, order);
        unshipped.add(number);
        return { number };
      },
    },
    ship: {
      access: "internal", // Only the nodes may call it, and no remote client.
      run({ orders, unshipped }, { numbers, nodeId }: { numbers: number[]; nodeId: number }) {
        for (const number of numbers) {
          const order = orders.get(number);
          // The tasks of an old and a new leader can overlap, so the order may have been shipped.
          if (order === undefined || !unshipped.has(number)) continue;
          order.shippedBy = nodeId;
          unshipped.delete(number);
        }
      },
    },
    // Uploads can finish in any order, so each gets a number when it starts, and the highest wins.
    startUpload: {
      access: "internal",
      run(state, product: string) {
        findProduct(state.products, product);
        state.uploadCount++;
        return state.uploadCount;
      },
    },
    setPhoto: {
      access: "internal",
      run({ products }, { product, photo, number }: Upload) {
        const row = findProduct(products, product);
        if (number < (row.photoNumber ?? 0))
          throw new Rejection("A newer photo was uploaded meanwhile.", { code: "NEWER_PHOTO" });
        row.photo = photo;
        row.photoNumber = number;
      },
    },
    adoptPhoto: {
      access: "internal",
      run({ products }, { product, photo }: { product: string; photo: Photo }) {
        const row: Product & { photoChecksum?: string } = findProduct(products, product);
        row.photo ??= photo; // A visitor may have uploaded a newer one in the meantime.
        delete row.photoChecksum;
      },
    },
  },

  queries: {
    getPage({ products, orders }) {
      const newest = listKeys(orders, { reverse: true, limit: 50 });
      return {
        products: Object.fromEntries(products),
        orderCount: orders.size,
        orders: newest.map((number) => ({ number, ...orders.get(number) })),
      };
    },
    listUnshipped: ({ unshipped }) => listKeys(unshipped, { limit: 100 }),
    getProduct: ({ products }, name: string) => findProduct(products, name),
  },
});

function findProduct(products: ReadonlyMap<string, Product>, name: string): Product {
  const product = products.get(name);
  if (product === undefined) throw new Rejection("No such product.", { code: "NO_SUCH_PRODUCT" });
  return product;
}
