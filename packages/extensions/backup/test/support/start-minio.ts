import { spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CreateBucketCommand, S3Client } from "@aws-sdk/client-s3";
import { kill } from "@octopii/test-helpers/real-cluster";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { vi } from "vitest";

const [user, password] = ["octopii", "not-a-secret"];

/** Starts MinIO on loopback with the bucket `backups`, and puts its account in the environment. */
export async function startMinio(program: string) {
  const directory = await mkdtemp(join(tmpdir(), "octopii-minio-"));
  const address = `127.0.0.1:${(await reservePorts(1))[0]}`;
  const endpoint = `http://${address}`;
  const account = { MINIO_ROOT_USER: user, MINIO_ROOT_PASSWORD: password };
  const env = { ...account, HOME: directory, MINIO_BROWSER: "off", MINIO_UPDATE: "off" };
  const args = ["server", join(directory, "data"), "--address", address];
  const server = spawn(program, args, { env, stdio: "ignore" });
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  vi.stubEnv("AWS_ACCESS_KEY_ID", user);
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", password);
  for (const name of ["AWS_PROFILE", "AWS_SESSION_TOKEN"]) vi.stubEnv(name, undefined);
  const client = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true });
  async function stop(): Promise<void> {
    client.destroy();
    vi.unstubAllEnvs();
    await kill(server);
    await rm(directory, { recursive: true, force: true });
  }
  const create = () => client.send(new CreateBucketCommand({ Bucket: "backups" }));
  await vi.waitFor(create, { timeout: 60_000, interval: 100 }).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return { endpoint, client, stop };
}
