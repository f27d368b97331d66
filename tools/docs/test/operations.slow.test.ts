// Follows the tasks of docs/operate with real nodes of the `core` template. The commands
// come from the pages. A scenario adds only what its page says in words, and the faults. No
// step is retried: where one must wait, its page has to wait.

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { findProgram } from "../../shared/find-program.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { Deployment } from "./deployment.ts";
import { readSections, TaskPage } from "./task-page.ts";

const sections = readSections();
/** The check with which every task ends. */
const status = new TaskPage("run#check-the-cluster").block("status").trim();

/** Only for the symptom of a fault, which may take a moment to appear. */
const patiently = { timeout: 120_000, interval: 500 };

/** Gives a script the variables of a node. */
const onHost = (id: number, code: string) => `set -a; . $ROOT/${id}/env\n${code}`;
const asAdmin = (code: string) =>
  `${code} ${new TaskPage("credentials#issue-certificates").span("--certificates")}`;

/** Replaces the last line of the block in upgrade.md with another call of its function. */
const withRestartNodes = (call: string) =>
  new TaskPage("upgrade#restart-the-nodes")
    .block("restart_nodes")
    .replace(/restart_nodes\n$/, () => call);

/** Returns the final check for a cluster with this number of voters. */
const getCheck = (voters: number) => status.replace(/--voters \d/, `--voters ${voters}`);

/** Expects that the final check passes, and lists these voters and no other member. */
async function expectVoters(shop: Deployment, ...ids: number[]): Promise<void> {
  expect(await shop.run(getCheck(ids.length))).toContain(` voters: ${ids.join(", ")}.\n`);
}

/** Takes the last steps of "Add a node". */
async function promote(shop: Deployment, ...ids: number[]): Promise<void> {
  const command = new TaskPage("members#add-a-node").block("members promote");
  await shop.waitUntilReady(...ids);
  for (const id of ids) await shop.run(command.replace("promote 4", `promote ${id}`));
}

/** Expects that a script fails because node 3 is down, and stops no other node. */
async function expectRefusal(shop: Deployment, code: string): Promise<void> {
  const events = shop.read("events");
  expect(await shop.fail(code)).toContain("Voter 3 did not respond");
  expect(shop.read("events")).toBe(events);
}

/** Each scenario continues with the cluster that the previous one leaves. */
const scenarios: Record<string, (page: TaskPage, shop: Deployment) => Promise<void>> = {
  async "credentials#create-a-secret"(page, shop) {
    for (const phrase of ["certs secret", "--client web"]) await shop.run(page.block(phrase));
  },

  async "credentials#issue-certificates"(page, shop) {
    await shop.run(page.block("certs init"));
    shop.configure("OCTOPII_CLUSTER=shop OCTOPII_ID=%i OCTOPII_DIRECTORY=$ROOT/%i/data");
    shop.configure("OCTOPII_MEMBERS=1=$ADDRESS_1,2=$ADDRESS_2 OCTOPII_CERTIFICATES=shop-tls");
    shop.configureAll("ADDRESSES=$ADDRESS_1,$ADDRESS_2");
    await shop.start(1, 2);
    await shop.run(asAdmin(getCheck(2)));
  },

  async "credentials#rotate-certificates"(page, shop) {
    const before = await shop.run(page.span("certs show"));
    await shop.run(page.block("rotate"));
    expect(await shop.run(page.span("certs show"))).not.toBe(before);
    await shop.run(asAdmin(getCheck(2)));
  },

  async "credentials#revoke-a-certificate"(page, shop) {
    await shop.run(page.block("revoke"));
    const [{ serialNumber }] = JSON.parse(await shop.run("octopii certs show laptop.pem --json"));
    expect(await shop.run(asAdmin("octopii certs revoked"))).toContain(serialNumber);
  },

  async "run#configure"(page, shop) {
    await shop.loseDisks(1, 2);
    shop.configure(`unset OCTOPII_{ID,CLUSTER,CERTIFICATES}\n${page.block("OCTOPII_ID")}`);
    shop.configure("OCTOPII_ID=%i OCTOPII_DIRECTORY=$ROOT/%i/data");
    shop.configureAll("OCTOPII_SECRET_FILE=shop.secret");
    shop.setMembers(1);
    await shop.start(1);
    expect(await shop.run(onHost(1, getCheck(1)))).toMatch(/1 +leader/);
    await shop.setSeats(5);
  },

  async "members#grow-from-one-node-to-three"(_page, shop) {
    shop.setMembers(1, 2, 3);
    await shop.start(1);
    await shop.expectSeats(5, 1);
    shop.configure("OCTOPII_JOIN=$ADDRESS_1", [2, 3, 4, 5, 6]);
    await shop.start(2, 3);
    await promote(shop, 2, 3);
    await expectVoters(shop, 1, 2, 3);
  },

  async "members#add-a-node"(page, shop) {
    shop.setMembers(1, 2, 3, 4, 5);
    await shop.start(4, 5);
    await shop.waitUntilReady(4, 5);
    expect(await shop.fail(getCheck(5))).toContain("2 learners: 4, 5.");
    await shop.run(page.block("promote"));
    await promote(shop, 5);
    await expectVoters(shop, 1, 2, 3, 4, 5);
  },

  async "members#change-the-number-of-replicas"(page, shop) {
    // With `discovery`, a removed replica that restarts with an empty volume does this by itself.
    const rejoin = (id: number) =>
      `octopii members add ${id} $ADDRESS_${id}; octopii members promote ${id} --timeout 60`;
    const shrink = page.block("replicas=3");
    const output = await shop.fail(`export MEANWHILE='${rejoin(5)}'\n${shrink}`);
    expect(output).toContain("No status from");
    await shop.run("ls $ROOT/4/data $ROOT/5/data");
    await shop.run("octopii members add 4 $ADDRESS_4");
    shop.setMembers(1, 2, 3);
    await shop.run(shrink);
    await expectVoters(shop, 1, 2, 3);
  },

  async "run#check-the-cluster"(page, shop) {
    await shop.run(page.block("status"));
  },

  async "alerts#monitor"(page, shop) {
    await shop.run("systemctl stop 3");
    await expectRefusal(shop, page.span("octopii status"));
    for (const id of [1, 2]) await shop.run(`HTTP_1=$HTTP_${id}\n${page.block("livez")}`);
  },

  async "upgrade#restart-the-nodes"(page, shop) {
    await expectRefusal(shop, page.block("restart_nodes"));
    await shop.start(3);
    await shop.run(page.block("restart_nodes"));
    expect(shop.read("events")).toMatch(/restart 1\nrestart 2\nrestart 3\n$/);
    await shop.run(status);
  },

  async "run#set-a-quota"(page, shop) {
    shop.configure(`OCTOPII_MIN_FREE_BYTES=${2 ** 52}`);
    await shop.start(3);
    await expect.poll(() => shop.fail(status), patiently).toContain("diskLow");
    await shop.run(`${status} ${page.span("--ignore-alarm")}`);
    shop.configure("unset OCTOPII_MIN_FREE_BYTES");
  },

  async "credentials#rotate-the-secret"(page, shop) {
    await shop.run(page.block("moving.secret"));
    await shop.run(page.block("step-1.secret"));
    const restart = withRestartNodes(page.block("restart_nodes"));
    await shop.run("systemctl stop 3");
    await expectRefusal(shop, `SECRET=step-1.secret\n${restart}`);
    await shop.start(3);
    for (const [step, updateClient] of Object.entries({
      "step-1": "cp both.pem web-tls/authority.pem",
      "step-2": page.span("certs rotate --").replace("DIR", "web-tls"),
      new: "octopii certs authorities --secret-file new.secret >web-tls/authority.pem",
    })) {
      shop.configure(`OCTOPII_SECRET_FILE=${step}.secret`);
      await shop.run(`SECRET=${step}.secret\n${restart}\n${updateClient}`);
      if (step === "new") break;
      await expect
        .poll(() => shop.fail(`${status} --secret-file ${step}.secret`), patiently)
        .toMatch(/(rotationUnfinished on node.*){3}/s);
    }
    expect(await shop.fail(status)).toContain("rejected");
    shop.configureAll("OCTOPII_SECRET_FILE=new.secret");
    await shop.run(status);
    await shop.run(`${status} --certificates web-tls --addresses $ADDRESS_1`);
  },

  async "backup#take-a-backup"(page, shop) {
    await shop.run(page.block("backup"));
    await shop.run("cp today.backup copy; octopii backup verify copy");
    await shop.fail("truncate -s -1 copy; octopii backup verify copy");
    // An earlier file must not hide that the backup has failed.
    await shop.fail(`OCTOPII_SECRET_FILE=shop.secret\n${page.block("backup")}`);
    await shop.setSeats(6);
  },

  async "members#replace-a-node"(page, shop) {
    await shop.loseDisks(3);
    await expectRefusal(shop, status);
    expect(await shop.run(page.span("members list"))).toMatch(/3 +voter +- .* silent/);
    await shop.start(3);
    await shop.run(status);

    await shop.loseDisks(3);
    shop.setMembers(1, 2, 3, 4);
    shop.configure("OCTOPII_JOIN=true", [4]);
    await shop.run(page.block("members replace"));
    shop.setMembers(1, 2, 4);
    await expectVoters(shop, 1, 2, 4);
    for (const id of [1, 4]) await shop.expectSeats(6, id);
  },

  async "recover#recover-from-lost-quorum"(page, shop) {
    await shop.loseDisks(2, 4);
    await expect
      .poll(() => shop.fail("octopii members list --timeout 3"), patiently)
      .toMatch(/4 +voter.*No leader confirmed/s);
    shop.configure("OCTOPII_BOOTSTRAP=false");
    expect(await shop.run(onHost(1, page.block("stop")))).toContain("Nothing was changed");
    shop.setMembers(1, 6);
    await shop.run(onHost(1, page.block("--yes")));
    await shop.start(6);
    await shop.waitUntilReady(6);
    expect(await shop.fail(getCheck(2))).toMatch(/1 learner: 6.*--voters expects 2/s);
    await promote(shop, 6);
    await expectVoters(shop, 1, 6);
    await shop.expectSeats(6, 6);
    await shop.setSeats(7);
  },

  async "backup#restore"(page, shop) {
    await shop.loseDisks(1, 6);
    const restore = page.block("restore today");
    expect(await shop.fail(onHost(6, restore))).toContain("remove the join option");
    shop.configure(`unset ${page.span("_JOIN")}`);
    for (const id of [1, 6]) await shop.run(onHost(id, restore));
    await shop.start(1, 6);
    await shop.run(page.span("octopii status").replace("--voters 3", "--voters 2"));
    await expectVoters(shop, 1, 6);
    await shop.expectSeats(5, 6);
  },

  async "credentials#replace-a-lost-secret"(page, shop) {
    await shop.run("systemctl stop 1 6; rm *.secret");
    await shop.run(new TaskPage("credentials#create-a-secret").block("certs secret"));
    shop.configureAll("OCTOPII_SECRET_FILE=shop.secret");
    for (const id of [1, 6]) await shop.run(onHost(id, page.span("certs adopt")));
    await shop.start(1, 6);
    await expectVoters(shop, 1, 6);
    await shop.expectSeats(5, 6);
  },

  async "run#turn-off-the-bootstrap"(page, shop) {
    shop.configure(`unset OCTOPII_BOOTSTRAP; ${page.span("OCTOPII_")}`);
    await shop.loseDisks(1, 6);
    await shop.run("systemctl start 1 6");
    await expect
      .poll(() => shop.fail("octopii status"), patiently)
      .toMatch(/(bootstrap is false.*){2}/s);
  },

  async "recover#start-over"(page, shop) {
    await shop.run("systemctl stop 1 6");
    for (const id of [1, 6]) await shop.run(`cd $ROOT/${id}; ${page.span("mv ")}`);
    shop.configure("OCTOPII_BOOTSTRAP=true");
    await shop.start(1, 6);
    await expectVoters(shop, 1, 6);
  },
};

it("has a scenario for every task with commands that no other test runs", () => {
  // The CLI's tests run its examples, and the backup's other sections.
  const tasks = [...sections]
    .filter(([name]) => !/^(cli#|backup#(?!take-a-backup$|restore$))/.test(name))
    .map(([name]) => name)
    .filter((name) => new TaskPage(name).unused.size > 0);
  expect(Object.keys(scenarios)).toEqual(expect.arrayContaining(tasks));
});

it("counts the voters and waits in each check of the cluster", () => {
  const checks = [...sections.values()].join().match(/^[^`\n]*octopii status.*/gm) ?? [];
  expect(checks).toContain(status);
  for (const check of checks) expect(check).toContain("octopii status --voters 3 --timeout 60");
});

it("names an existing test for each block that it does not run", () => {
  const files = [...sections.values()].join().match(/(?<=<!-- tested in )\S+/g) ?? [];
  expect(files.filter((file) => !existsSync(join(repositoryRoot, file)))).toEqual([]);
});

it.skipIf(process.platform === "win32").each([
  ["run#run-on-kubernetes", "NEW_IMAGE", "octopii status"],
  ["members#change-the-number-of-replicas", "replicas=5", "octopii status"],
  ["recover#restore-or-recover-on-kubernetes", "maintenance=true", "upgrade"],
  ["recover#restore-or-recover-on-kubernetes", "--yes", "--yes"],
  ["recover#restore-or-recover-on-kubernetes", "maintenance=false", "upgrade"],
])("ends the block of %s with %s if %s fails", (name, phrase, failing) => {
  const stubs = `kubectl() { echo "$*"; [[ $* != *"${failing}"* ]]; }; helm() { kubectl "$@"; }`;
  const script = `${stubs}\n${new TaskPage(name).block(phrase)}`;
  const { stdout } = spawnSync("bash", ["-c", script], { encoding: "utf8" });
  expect(stdout.trimEnd().split("\n").at(-1)).toContain(failing);
});

it("follows the tasks, whose checks stop an unsafe step", async ({ skip }) => {
  skip(process.platform !== "linux" || !findProgram("curl"), "It needs Linux and curl.");
  const shop = await Deployment.create();
  for (const [name, follow] of Object.entries(scenarios)) {
    const page = new TaskPage(name);
    await follow(page, shop);
    expect([...page.unused], `the commands of ${name} that did not run`).toEqual([]);
  }
}, 1_200_000);
