/** Every kind of fault on the services of a compose file. */
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };

/** No fault ends `cache`, and no node holds an election, so the verdict depends on no timeout. */
const CACHES = `x-redis: &redis
  image: redis:7.2-alpine
  command: redis-server --protected-mode no
services:
  cache: *redis
  far: *redis
  sidecar: { <<: *redis, command: redis-server --port 6380, network_mode: "service:far" }
  seed: { <<: *redis, command: redis-cli --version }
`;

const FAULTS = [
  "fault: delay-link, on: cache>far/peer, latencyMs: 30, lossPercent: 1, forMs: 2s",
  "fault: blackhole-link, on: far, way: out, forMs: 100",
  "fault: refuse-link, on: cache>far/peer, forMs: 100",
  "fault: partition, groups: [[cache], [far, sidecar]], forMs: 100",
  "fault: isolate-site, on: site-b, forMs: 100",
  "fault: blackhole-link, on: clients-b, forMs: 100",
  "fault: pause-host, on: active, forMs: 100",
  "fault: restart-host, on: sidecar, forMs: 100",
  "fault: cut-site-power, on: site-b, forMs: 100",
];
const EVERY_FAULT = `name: every-fault
topology: { rtt: 4ms }
clients: { sites: [a, b], count: 2, thinkMs: 50 }
deadlineMs: 60s
steps:
${FAULTS.map((fields) => `  - { when: { after: recovered }, ${fields} }`).join("\n")}
converge: redundant
`;

await t.test("each kind of fault proves its effect on named services", options, async (t) => {
  const dir = t.testdir({ "compose.yml": CACHES, "faults.yaml": EVERY_FAULT });
  const ran = await inProject(
    dir,
    "run faults.yaml --system ./compose.yml --site b=far --workload short",
    ...["--option", "client=redis://cache", "--option", "stableMs=1s"],
  );
  t.equal(ran.status, 0, "passes", ran);
  t.match(ran.out, "Completed before any fault, and not tested: seed.");
  t.match(checksOf(latestVerdict(dir)), {
    faults: /^pass: 9 of 9 steps ran/,
    linearizability: /^pass/,
    durability: /^pass/,
    proxied: /^pass/,
  });
});
