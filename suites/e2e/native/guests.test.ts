/**
 * Native guests: unmodified programs, such as Redis and PostgreSQL, that run on the mirrored disk
 * of real host processes.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import { startCluster } from "../../../chaos/index.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { faultline, waitFor } from "../../support/command.ts";
import { needsMount, processesWith, sandboxLoops } from "../../support/native.ts";
import { BIN, needs, problemsOf, runIn, userProject } from "../../support/servers.ts";
import { fullSizeTest, sampled } from "../../support/size.ts";

t.setTimeout(600_000);

/** A key-value server that syncs its log before it replies. */
const SERVER = `import { appendFileSync, fdatasyncSync, fsyncSync, openSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
const log = openSync("log", "a+");
fsyncSync(openSync(".", "r"));
const lines = readFileSync(log, "utf8").match(/^\\[".*"\\]$/gm) ?? [];
const keys = new Map(lines.map((line) => JSON.parse(line)));
let waiting = [];
function commit() {
  appendFileSync(log, waiting.map(([url, value]) => "\\n" + JSON.stringify([url, value])).join("") + "\\n");
  fdatasyncSync(log);
  for (const [url, value, response] of waiting.splice(0)) keys.set(url, value), response.end();
}
createServer(async (request, response) => {
  const { method, url } = request;
  if (method !== "PUT") return response.writeHead(keys.has(url) || url === "/health" ? 200 : 404).end(keys.get(url));
  const value = await text(request).catch(() => null);
  if (value !== null && waiting.push([url, value, response]) === 1) setImmediate(commit);
}).listen(Number(process.argv[3]), process.argv[2]);`;

/** No time is asserted, so the timeouts allow for a busy machine. */
const KILL = `topology: { failureTimeout: 2s }
workload: short
deadlineMs: 60s
steps: [{ atMs: 300, fault: kill-host, on: active }]`;

/** A project with the guide's `my-app.mjs`, and the scenario `kill.yaml`. */
function project(t: Test): string {
  const cwd = userProject(t);
  const guide = readFileSync(join(packageRoot(), "docs/guides/guests.md"), "utf8");
  writeFileSync(join(cwd, "my-app.mjs"), /\/\/ my-app\.mjs\n(.*?)```/s.exec(guide)?.[1] ?? "");
  writeFileSync(join(cwd, "server.mjs"), SERVER);
  writeFileSync(join(cwd, "kill.yaml"), KILL);
  return cwd;
}

function needsGuest(system: string): ReturnType<typeof needs> {
  return needsMount().skip === false ? needs(system) : needsMount();
}

await fullSizeTest(
  "Redis loses writes unless it syncs them",
  needsGuest("redis-sentinel"),
  async (t) => {
    const run = (mode: string): Promise<VerdictDocument> =>
      runIn(project(t), `kill.yaml --guest redis --option appendfsync=${mode}`);
    const [always, never] = await Promise.all([run("always"), run("no")]);
    t.same(problemsOf(always), []);
    t.equal(always.lost.acknowledged, 0);
    t.equal(never.verdict, "fail");
    // If ext4 commits the file's size just before the crash, Redis refuses the zeros at its end.
    const start = never.checks.find(({ name }) => name === "guest-start");
    if (start?.verdict === "fail") t.match(start.why, "Bad file format reading the append only");
    else t.ok(never.lost.acknowledged > 0);
    t.match(
      never.checks.find(({ name }) => name === "file-system"),
      { verdict: "pass" },
    );
  },
);

await t.test("PostgreSQL recovers on the peer", needsGuest("postgres"), async (t) => {
  const run = await runIn(project(t), "kill.yaml --guest postgres --workload bank");
  t.same(problemsOf(run), []);
  const passed = run.checks.filter(({ verdict }) => verdict === "pass").map(({ name }) => name);
  for (const name of ["durability", "bank", "file-system"]) t.ok(passed.includes(name), name);
  t.match(run.recovery[0]?.stages, { loadMs: Number, mountMs: Number, recoverMs: Number });
  t.match(run.system, { version: /^postgres \d+/ });
  t.ok(Number(run.system?.figures?.["flushesPerCommit"]) > 0);
});

await t.test("the guide's guest runs without root, and says so", needsMount(), async (t) => {
  const asUser = ["--map-user=1000", "--map-group=1000", "env", "-u", "NODE_OPTIONS"];
  const words = "run kill.yaml --guest ./my-app.mjs --workload probe --json".split(" ");
  const { stdout, stderr } = await execa("unshare", [...asUser, process.execPath, BIN, ...words], {
    cwd: project(t),
    reject: false,
  });
  const run = JSON.parse(stdout || JSON.stringify(stderr)) as VerdictDocument;
  t.same(problemsOf(run), []);
  t.match(run, { lost: { acknowledged: 0 } });
  t.match(run.system?.notes?.join(), /fuse2fs/);
});

await t.test("the program stops when its host's lease ends", needsMount(), async (t) => {
  const cwd = project(t);
  const cluster = await startCluster({ guest: join(cwd, "my-app.mjs"), out: cwd, lease: "1s" });
  t.teardown(() => cluster.close());
  const pids = processesWith(`${join(cwd, "server.mjs")}\0`);
  const isStopped = (): boolean =>
    pids.every((pid) => /^State:\s+T/m.test(readFileSync(`/proc/${pid}/status`, "utf8")));
  t.same([pids.length, isStopped()], [1, false]);
  await cluster.inject({ fault: "isolate-host", on: "active" });
  await t.resolves(waitFor(isStopped));
});

await t.test("SIGKILL leaves nothing; other guests refuse the data", needsMount(), async (t) => {
  const [cwd, loops] = [project(t), sandboxLoops()];
  const up = faultline("up --guest ./my-app.mjs --data kept", cwd);
  t.teardown(() => up.stop());
  await up.prints(/is up/);
  t.ok(processesWith(cwd, "server.mjs").length > 0);
  up.signal("SIGKILL");
  await waitFor(() => processesWith(cwd).length === 0 && sandboxLoops().length === loops.length);
  t.notMatch(readFileSync("/proc/self/mounts", "utf8"), /nbdfuse/);
  // The disk has 16 GiB, nearly all in holes, which tar skips and records.
  const disk = (): Promise<string> =>
    execa("tar", ["-c", "--sparse", "--mtime=@0", "kept/a.disk"], { cwd, buffer: false })
      .pipe("cksum")
      .then((it) => it.stdout);
  const before = await disk();
  t.match((await faultline("up --data kept", cwd).ended).stderr, /guest my-app, not kv/);
  t.equal(await disk(), before);
});

await t.test("a program that cannot start gets one clear message", needsMount(), async (t) => {
  const cwd = project(t);
  const cases = [
    ["sh -c 'echo bad flag >&2; exit 2'", "", /did not start \(exit status 2\): .*bad flag$/],
    ["dd if=/dev/zero of=big", "", /did not start .*: the volume of 16 MiB is full$/],
    ["sleep 600", "startTimeoutMs: 300", /^app was not ready after 0.3 s/],
    // Its host's control channel has this port.
    ["true", "port: 7001", /another program listens on port 7001$/],
  ] as const;
  for (const [index, [script, members, message]] of sampled([...cases.entries()], 2)) {
    const guest = join(cwd, `${index}.mjs`);
    const command = `command: () => ${JSON.stringify(["sh", "-c", script])}`;
    writeFileSync(
      guest,
      `export default { name: "app", port: 8080, connect() {}, ${command}, ${members} }`,
    );
    const starting = startCluster({ guest, out: cwd, volumeBlocks: 4_096, failureTimeout: "5s" });
    await t.rejects(starting, { code: "GUEST_NOT_STARTED", message });
  }
});

await fullSizeTest(
  "a program that does not come back is named, and not read",
  needsMount(),
  async (t) => {
    const cwd = project(t);
    const refusal = 'if (lines.length > 0) throw new Error("stale lock");\nconst keys';
    writeFileSync(join(cwd, "server.mjs"), SERVER.replace("const keys", refusal));
    const { exitCode, stderr } = await faultline(
      "run kill.yaml --guest ./my-app.mjs --deadline 16s",
      cwd,
    ).ended;
    t.equal(exitCode, 1);
    t.match(stderr, /stale\s+lock.*nothing can be read back/s);
  },
);
