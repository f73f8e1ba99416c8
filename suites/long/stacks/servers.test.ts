/** Faults on the compose files of etcd and of Redis with Sentinels. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import {
  allText,
  checksOf,
  copySample,
  inProject,
  latestVerdict,
  leftOf,
  projectIn,
} from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };

await t.test("etcd stays linearizable when its leader is cut off", options, async (t) => {
  const dir = copySample("etcd", t.testdir({}));
  const ran = await inProject(
    dir,
    "run any/isolate-primary --system ./docker-compose.yml --option primary=etcd1",
    ...["--workload", "etcd://etcd2:2379"],
  );
  t.match(ran, { status: 0, out: /^PASS/ });
  const verdict = latestVerdict(dir);
  t.match(checksOf(verdict), {
    linearizability: /^pass/,
    durability: /^pass/,
    divergence: /^pass.*keys and the digests compared on etcd1, etcd2, etcd3/,
    proxied: /^pass/,
    faults: /^pass.*isolate-host of etcd1: 2 links cut/,
  });
  t.ok((verdict.system?.figures?.["leaderChanges"] ?? 0) > 0, "etcd1 was the leader");
  t.same(await leftOf(projectIn(ran.err)), []);
  t.match(await inProject(dir, "check .faultline/runs/latest"), { status: 0 });
});

/** The old primary stays cut off, which saves the wait until Sentinel has demoted it. */
const PARTITION = `name: partition
deadlineMs: 60s
steps:
  - { atMs: 0, fault: isolate-host, on: active }
options: { failoverMs: 8s }
`;

await t.test("Sentinel loses writes in a partition", options, async (t) => {
  const dir = copySample("sentinel", t.testdir({}));
  writeFileSync(join(dir, "partition.yaml"), PARTITION);
  writeFileSync(join(dir, ".env"), "REDIS_PASSWORD=only-in-dot-env\n");
  const ran = await inProject(
    dir,
    "run partition.yaml --system ./compose.yaml --workload redis-sentinel://sentinel/mymaster",
  );
  t.match(ran, { status: 1, out: /^FAIL/ });
  const verdict = latestVerdict(dir);
  t.ok(verdict.lost.acknowledged > 0);
  t.match(checksOf(verdict), {
    durability: /^fail/,
    proxied: /^pass/,
    faults: /^pass.*isolate-host of redis-primary: 4 links cut/,
  });
  const record = allText(join(dir, ".faultline"));
  t.match(record, /\+switch-master mymaster 172\.28\.0\.2 /, "the Sentinels' logs are kept");
  t.notMatch(record + ran.out + ran.err, "only-in-dot-env");
});
