/**
 * Builds the shipped Dockerfiles with Buildah, as root. It needs package registries, but no image
 * registry, and does not use the machine's own container storage.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findProgram } from "../shared/find-program.ts";
import { repositoryRoot } from "../shared/root.ts";
import { runChecked } from "../shared/run.ts";

const baseImage = "docker.io/library/node:26-bookworm-slim";

/** Returns why this machine cannot build images or lacks one of `programs`, if either is so. */
export function findSkipReason(...programs: string[]): string | undefined {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return "needs root on Linux";
  const needed = ["unshare", "buildah", "mmdebstrap", "micromamba", ...programs];
  const missing = needed.find((name) => findProgram(name) === null);
  return missing && `${missing} is not installed. Run .ci/install-tools --long.`;
}

/**
 * A temporary directory of images. To keep the layers between runs, set `OCTOPII_TEST_IMAGES` to a
 * short absolute path.
 */
export class ImageStore {
  readonly #directory =
    process.env.OCTOPII_TEST_IMAGES || mkdtempSync(join(tmpdir(), "octopii-images-"));
  /** The variables that make Buildah and Podman use this store. */
  readonly env = { CONTAINERS_STORAGE_CONF: join(this.#directory, "storage.conf") };

  constructor() {
    mkdirSync(this.#directory, { recursive: true });
    const settings = `[storage]
driver = "overlay"
graphroot = "${this.#directory}/images"
runroot = "${this.#directory}/run"
`;
    writeFileSync(this.env.CONTAINERS_STORAGE_CONF, settings);
  }

  /** Builds `deploy/Dockerfile` from the working tree, as `localhost/octopii`. */
  buildOctopii(): Promise<void> {
    const file = join(repositoryRoot, "deploy/Dockerfile");
    const options = [`--file=${file}`, `--ignorefile=${file}.dockerignore`];
    return this.build("octopii", repositoryRoot, ...options);
  }

  /** Builds the Dockerfile in the directory `context`, as `localhost/NAME`. */
  async build(name: string, context: string, ...options: string[]): Promise<void> {
    const images = await this.#runBuildah("images", "--format={{.Name}}:{{.Tag}}");
    if (!images.includes(baseImage)) await this.#buildBase();
    const common = ["--isolation=chroot", "--pull-never", "--layers", "--format=docker"];
    await this.#runBuildah("bud", ...common, `--tag=${name}`, ...options, context);
  }

  /** Writes an image to an OCI archive, in which its name is `localhost/NAME:latest`. */
  async save(name: string, file: string): Promise<void> {
    const destination = `oci-archive:${file}:localhost/${name}:latest`;
    await this.#runBuildah("push", "--disable-compression", name, destination);
  }

  close(): void {
    if (!process.env.OCTOPII_TEST_IMAGES) rmSync(this.#directory, { recursive: true });
  }

  /** Builds a substitute for the official image, from Debian 12 and conda-forge's Node.js. */
  async #buildBase(): Promise<void> {
    const root = join(this.#directory, "base");
    rmSync(root, { recursive: true, force: true });
    const mirrors = ["/etc/apt/sources.list.d/debian.sources"].filter(existsSync);
    await this.#run("mmdebstrap", "--variant=essential", "bookworm", root, ...mirrors);
    const prefix = [`--prefix=${root}/opt/node`, "--relocate-prefix=/opt/node"];
    await this.#run("micromamba", "create", "-y", ...prefix, "-c", "conda-forge", "nodejs=26");
    for (const name of ["node", "npm", "npx"])
      symlinkSync(`/opt/node/bin/${name}`, join(root, "usr/local/bin", name));
    // The machine may reach the npm registry through a proxy that has a private authority.
    cpSync("/etc/ssl/certs/ca-certificates.crt", join(root, "etc/ca.pem"), { dereference: true });
    const container = (await this.#runBuildah("from", "scratch")).trim();
    await this.#runBuildah("add", container, root, "/");
    const path = "--env=PATH=/usr/local/bin:/usr/sbin:/usr/bin";
    await this.#runBuildah("config", path, "--env=NODE_EXTRA_CA_CERTS=/etc/ca.pem", container);
    await this.#runBuildah("commit", "--rm", container, baseImage);
    rmSync(root, { recursive: true });
  }

  #runBuildah(...args: string[]): Promise<string> {
    return this.#run("buildah", ...args);
  }

  /** Runs a program in a new mount namespace, so that its mounts end with it. Returns stdout. */
  async #run(program: string, ...args: string[]): Promise<string> {
    const context = { timeoutMs: 1_200_000, env: this.env };
    return (await runChecked(context, "unshare", ["--mount", program, ...args])).stdout;
  }
}
