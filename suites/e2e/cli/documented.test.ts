/**
 * The commands in the manual work as documented. They are extracted from the pages and run in
 * order, in a folder that holds only the files which the pages show.
 */
import {
  existsSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import { buildProgram } from "../../../chaos/cli/program.ts";
import { clusterFolder, findCluster } from "../../../chaos/uses/cluster/control/cluster-file.ts";
import { inShell } from "../../chaos/cli/here.ts";
import { fullSizeTest, sampled } from "../../support/size.ts";
import { eventually, openClient } from "../local/echo.ts";

const BIN = join(process.cwd(), "harness/cli/bin.js");
const cwd = realpathSync(mkdtempSync(join(tmpdir(), "faultline-documented-")));
t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
t.setTimeout(1_400_000);

/** The `faultline` commands in a page's code blocks of language `of`, without their comments. */
function commandsIn(page: string, of = ""): readonly string[] {
  const text = readFileSync(`docs/${page}`, "utf8");
  const fenced = [...text.matchAll(/^```(\w*)\n([\s\S]*?)^```$/gm)];
  const blocks = fenced.flatMap(([, language, block = ""]) => (language === of ? [block] : []));
  const lines = blocks.flatMap((block) => block.split("\n"));
  return lines
    .map((line) => line.replace(/\s+#.*$/, "").trim())
    .filter((line) => line.startsWith("faultline"));
}

function shell(command: string) {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  const own = command.replace(/^faultline/, `'${process.execPath}' '${BIN}'`);
  const options = { cwd, env, extendEnv: false, reject: false, stdin: "ignore" } as const;
  return execa("sh", ["-c", `exec ${own}`], { ...options, timeout: 240_000 });
}

/** Prints the cluster's status and its hosts' logs, to diagnose a failed command. */
async function printClusterState(t: Test): Promise<void> {
  t.comment((await shell("faultline status")).stdout);
  for (const host of ["a", "b"]) {
    t.comment((await shell(`faultline logs ${host}`)).stdout.split("\n").slice(-60).join("\n"));
  }
}

async function works(t: Test, command: string): Promise<void> {
  const { exitCode, stdout, stderr } = await shell(command);
  if (exitCode !== 0) await printClusterState(t);
  t.equal(exitCode, 0, `${command}: ${stdout.slice(0, 500)} ${stderr.slice(-500)}`);
}

const DISTANCE_PAGES = ["guides/distance.md", "reference/limits-questions.md"];

/** Rejects with "parsed" where the command would begin. */
function parse(command: string): Promise<unknown> {
  const words = [...command.matchAll(/"(.*?)"|'(.*?)'|(\S+)/g)].map(([, ...forms]) =>
    forms.join(""),
  );
  return inShell(cwd, async (here) => {
    const program = buildProgram("0.0.0", here, () => undefined);
    program.hook("preAction", () => Promise.reject(new Error("parsed")));
    await program.parseAsync(words.slice(1), { from: "user" });
    return 0;
  });
}

await t.test("the commands that other tests run have valid flags", async (t) => {
  const ofDistance = DISTANCE_PAGES.flatMap((page) => commandsIn(page, "sh"));
  for (const command of [...commandsIn("reference/ci.md"), ...ofDistance])
    await t.rejects(parse(command), /^parsed$/, command);
  await t.rejects(parse("faultline limits --distanse 5km"), /unknown option/);
});

await fullSizeTest("the commands of the CI reference succeed", async (t) => {
  const commands = commandsIn("reference/ci.md");
  t.ok(commands.length >= 3, commands.join("; "));
  for (const command of commands) await works(t, command);
});

await fullSizeTest("the commands about distance succeed", async (t) => {
  const commands = DISTANCE_PAGES.flatMap((page) => commandsIn(page, "sh"));
  t.ok(commands.length > 0);
  const replies = Array.from(
    { length: 100 },
    (_, n) => `64 bytes from 192.0.2.1: icmp_seq=${n + 1} ttl=60 time=${5 + (n % 3) / 10} ms`,
  );
  writeFileSync(join(cwd, "ping.txt"), `${replies.join("\n")}\n`);
  const flushes = "sync percentiles (usec):\n | 50.00th=[ 900], 99.00th=[ 2000]\n";
  writeFileSync(join(cwd, "fio-a.txt"), flushes);
  // A sweep of real servers is undecided on a busy machine. long/protected asks about an application.
  for (const command of commands.filter((line) => !/--system|compose\.yml/.test(line)))
    await works(t, command);
});

/**
 * Starts a cluster and writes to it, as the manual does with redis-cli.
 * @returns the `up` process, which exits when the cluster stops
 */
async function keep(t: Test, up: string) {
  const running = shell(up);
  t.teardown(async () => {
    running.kill("SIGINT");
    await running;
  });
  t.ok(await eventually(() => existsSync(join(cwd, ".faultline/clusters/demo.json")), 20_000));
  const [at] = findCluster(clusterFolder(join(cwd, ".faultline")), null).clients;
  const client = await openClient({ address: at?.address ?? "", port: at?.port ?? 0 });
  t.teardown(() => client.close());
  client.send("SET k v\r\n");
  t.ok(await eventually(() => client.received() === "+OK\r\n"));
  // Keep a client active throughout.
  const uses = setInterval(() => client.send("GET k\r\n"), 20);
  t.teardown(() => clearInterval(uses));
  // Wrapped in an object, or the caller would await the end of the process.
  return { ended: running };
}

const BOTH_REDUNDANT = /a +redundant(, runs the VM)?\n.*b +redundant(,|\n)/;

/**
 * One entry for each code block of reference/cluster.md that starts a cluster, in order. The output
 * of `status` must eventually match `says`, and must match `audited` before the disks are compared.
 */
const SESSIONS = [
  { up: "up --data", says: /a +redundant/, audited: null },
  { up: "up --level 3", says: BOTH_REDUNDANT, audited: null },
  { up: "--mismatch stop", says: /halted[\s\S]*halted/, audited: null },
  { up: "--peer-loss continue", says: /in split brain/, audited: BOTH_REDUNDANT },
] as const;

await t.test("every block that starts a cluster has a test case", (t) => {
  const starts = commandsIn("reference/cluster.md", "sh").filter((line) =>
    /faultline up /.test(line),
  );
  t.equal(starts.length, SESSIONS.length);
  t.end();
});

for (const [index, { up, says, audited }] of sampled([...SESSIONS.entries()], 1)) {
  await t.test(`a cluster by hand: ${up}`, async (t) => {
    const all = commandsIn("reference/cluster.md", "sh");
    const begins = all.flatMap((line, at) => (/faultline up /.test(line) ? [at] : []));
    const [first = "", ...commands] = all.slice(begins[index], begins[index + 1]);
    t.match(first, up);
    t.match(commands.at(-1), /down/);
    const kept = await keep(t, first);
    const shown = async (): Promise<string> => (await shell("faultline status")).stdout;
    const comesTo = async (word: RegExp): Promise<boolean> => {
      const deadline = performance.now() + 20_000;
      while (!word.test(await shown())) if (performance.now() > deadline) return false;
      return true;
    };
    for (const command of commands) {
      if (command.includes("status")) t.ok(await comesTo(says), `${command}: ${String(says)}`);
      if (command.includes("audit") && audited !== null)
        t.ok(await comesTo(audited), "whole again");
      await works(t, command);
    }
    t.equal((await kept.ended).exitCode, 0, "down has ended it");
  });
}
