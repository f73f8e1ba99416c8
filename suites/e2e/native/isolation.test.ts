/** An unmodified program whose guest's file names its `data`, on real hosts. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import { startCluster } from "../../../chaos/index.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { faultline, waitFor } from "../../support/command.ts";
import { isolatedCounter, sharedCounter, writeCounter } from "../../support/counter-guest.ts";
import { needsMount, processesWith, sandboxLoops } from "../../support/native.ts";
import { BIN, problemsOf, userProject } from "../../support/servers.ts";
import { fullSizeTest } from "../../support/size.ts";

t.setTimeout(600_000);

const CRASH = "fault: kill-host";
const HANG = "fault: pause-host, forMs: 6s";
const WITHOUT_ROOT = ["unshare", "--map-user=1000", "--map-group=1000"];

function project(t: Test, guest: string): string {
  const cwd = userProject(t);
  writeCounter(cwd);
  writeFileSync(join(cwd, "guest.mjs"), guest);
  return cwd;
}

/** No time is asserted, so the timeouts allow for a busy machine. */
async function run(cwd: string, fault: string, as: string[] = []): Promise<VerdictDocument> {
  const steps = `steps: [{ atMs: 0, on: active, ${fault} }]`;
  writeFileSync(
    join(cwd, "it.yaml"),
    `topology: { failureTimeout: 2s }\ndeadlineMs: 60s\n${steps}`,
  );
  const words = "run it.yaml --guest ./guest.mjs --workload ./hits.http --json".split(" ");
  const command = [...as, process.execPath, BIN, ...words, "--workload-option", "drainMs=1s"];
  const environment = ["-u", "NODE_OPTIONS"];
  const ended = await execa("env", [...environment, ...command], { cwd, reject: false });
  if (ended.stdout === "") throw new Error(ended.stderr);
  return JSON.parse(ended.stdout) as VerdictDocument;
}

const checkOf = ({ checks }: VerdictDocument, wanted: string) =>
  checks.find(({ name }) => name === wanted);

await t.test(
  "each host has its own files and ports, also without root",
  needsMount(),
  async (t) => {
    // It starts only with the first data, and logs whether it finds an earlier pid file.
    const script =
      'grep -q first data/seed; [ -e app.pid ] && echo used || echo fresh; echo $$ >app.pid >~/"$(basename "$PWD")" >"$PWD.lock";';
    const failOver = async (fault: string, as: string[]): Promise<void> => {
      const cwd = project(
        t,
        isolatedCounter(`${script} [ $(id -u) != 0 ]; PORT=80`, { port: 80, unprivileged: true }),
      );
      writeFileSync(join(cwd, "data/seed"), "first");
      const result = await run(cwd, fault, as);
      t.same(problemsOf(result), []);
      t.equal(checkOf(result, "mirror")?.verdict, "pass");
      t.equal(result.unavailableByDesign, undefined);
      t.match(result.system?.notes?.at(-1), `not protected: ${cwd}.lock`);
      for (const host of ["a", "b"])
        t.match(
          readFileSync(join(cwd, `.faultline/runs/latest/${host}.guest.log`), "utf8"),
          /^fresh$/m,
        );
      t.same(readdirSync(join(cwd, "data")), ["seed"]);
      t.same(
        [`${cwd}/app.pid`, join(homedir(), basename(cwd)), `${cwd}.lock`].filter(existsSync),
        [],
      );
      t.equal(existsSync(join(cwd, ".faultline/runs/latest/disks")), result.verdict !== "pass");
    };
    await Promise.all([failOver(HANG, []), failOver(CRASH, WITHOUT_ROOT)]);
  },
);

await t.test("unsynced and misplaced writes are lost", needsMount(), async (t) => {
  // Only the name of this file is synced. It must survive, because the first start wrote it.
  const key = "[ -e data/key ] || echo secret >data/key; grep -q secret data/key;";
  const results = await Promise.all([
    run(project(t, isolatedCounter(`${key} HOST=127.0.0.1 FSYNC=no`)), HANG),
    run(project(t, isolatedCounter("HOST=localhost FILE=beside.log")), CRASH),
  ]);
  for (const { verdict, lost, system } of results) {
    t.equal(verdict, "fail");
    t.ok(lost.acknowledged > 0);
    t.match(system?.warnings?.join(), /must fsync before it replies, and keep its data in .*data/);
  }
  t.match(results[1].system?.notes?.join(), /not protected: .*beside\.log/);
});

await t.test("neither shared data nor a failed start passes", needsMount(), async (t) => {
  const shared = project(t, "");
  writeFileSync(join(shared, "guest.mjs"), sharedCounter(shared, join(shared, "beside.log")));
  // Only the first host has the key.
  const keyed = project(t, isolatedCounter("cat key;", { install: ["touch", "key"] }));
  const [empty, stuck] = await Promise.all([run(shared, CRASH), run(keyed, HANG)]);
  t.equal(empty.verdict, "unknown");
  t.match(checkOf(empty, "mirror"), { verdict: "unknown", why: /nothing reached the mirror/ });
  t.match(checkOf(stuck, "guest-start"), {
    verdict: "fail",
    why: /host [ab], .*key: No such file/,
  });
  t.notMatch(JSON.stringify(stuck.unavailableByDesign ?? []), /guest/);
});

await fullSizeTest("SIGKILL leaves no process, mount or layer", needsMount(), async (t) => {
  const cwd = project(t, isolatedCounter("PORT=18078", { port: 18_078 }));
  const loops = sandboxLoops();
  const up = faultline("up --guest ./guest.mjs", cwd);
  t.teardown(() => up.stop());
  await up.prints(/is up/);
  const layer = join(cwd, ".faultline/runs/latest/.private/a.layer");
  const processes = (): number => processesWith("port-relay", "18078").length;
  t.ok(processes() > 0 && existsSync(layer));
  up.signal("SIGKILL");
  await waitFor(() => processes() === 0 && processesWith(cwd).length === 0 && !existsSync(layer));
  await waitFor(() => sandboxLoops().length <= loops.length);
  t.notMatch(readFileSync("/proc/self/mounts", "utf8"), /\/dev\/shm\/\.root/);
});

await fullSizeTest("a start that fails names its cause", needsMount(), async (t) => {
  const start = (cwd: string): Promise<unknown> =>
    startCluster({
      guest: join(cwd, "guest.mjs"),
      workload: join(cwd, "hits.http"),
      out: cwd,
      volumeBlocks: 4_096,
      failureTimeout: "5s",
    });
  const withData = (mebibytes: number): string => {
    const cwd = project(t, isolatedCounter());
    writeFileSync(join(cwd, "data/big"), Buffer.alloc(mebibytes * 2 ** 20, 1));
    return cwd;
  };
  await t.rejects(start(withData(20)), { message: /has 2\d MiB, but the volume holds 16 MiB/ });
  await t.rejects(start(withData(15)), { message: /the volume of 16 MiB is full/ });
  await t.rejects(start(project(t, isolatedCounter("PORT=3000", { startTimeoutMs: 5_000 }))), {
    message: /never opened port 8080 \(it listens on 3000\)/,
  });
});

await fullSizeTest(
  "a clean stop keeps unsynced data, and names what it discards",
  needsMount(),
  async (t) => {
    // The second start leaves an unsynced file, which the third must find.
    const script =
      "cat data/late || :; [ ! -e data/used ] || echo kept >data/late; echo | tee data/used stray;";
    const cwd = project(t, isolatedCounter(script));
    for (const isFound of [false, false, true]) {
      const up = faultline("up --guest ./guest.mjs --data disks", cwd);
      t.teardown(() => up.stop());
      await up.prints(/is up/);
      t.match((await up.stop()).stderr, /discarding[\s\S]*stray/);
      const logs = ["a", "b"].map((host) => join(cwd, `.faultline/runs/latest/${host}.guest.log`));
      const texts = logs.filter(existsSync).map((log) => readFileSync(log, "utf8"));
      t.equal(/^kept$/m.test(texts.join("")), isFound);
    }
  },
);
