/**
 * Features that involve every node of a system: leaderless peers, clients on several nodes, and the
 * comparison of replicas. The system is the mock replicated store of mock/server.ts.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { allOperationsOf } from "../../../harness/check/shared/operations.ts";
import { readHistory } from "../../../harness/record/reader.ts";
import { BIN, nodeIn, problemsOf, runIn } from "../../support/servers.ts";
import { fullSizeTest } from "../../support/size.ts";
import { mockProject } from "./mock/project.ts";

t.setTimeout(240_000);

const LATEST = ".faultline/runs/latest";
const RUN = "case.json --system ./mock.ts";
const operationsIn = (cwd: string) =>
  allOperationsOf(readHistory(join(cwd, LATEST, "history.ndjson")).lines);

/**
 * Adapter overrides that make every node a leaderless peer, which passes writes to c. The adapter's
 * ping is empty, and its second port opens late.
 */
const PEERS = `failoverMs: () => 500, peerAddresses: true, ping: "", ports: [7490, 7491],
  checkers: [{
    name: "sources",
    ask: ({ client }) => client.sources(),
    check: ({ answers }) => ({ verdict: "pass", why: answers.a.join(" ") }),
  }, {
    name: "late-port",
    ask: () => void globalThis.latePort.close(),
    check: () => ({ verdict: "pass", why: JSON.stringify(globalThis.late) }),
  }],
  async open(cluster) {
    const { dial } = await import(${JSON.stringify(new URL("mock/protocol.js", import.meta.url).href)});
    const { createServer } = await import("node:net");
    const driver = mock.open(cluster);
    const openLatePort = () => {
      globalThis.late = { connections: 0 };
      const count = (socket) => (socket.destroy(), (globalThis.late.connections += 1));
      globalThis.latePort = createServer(count).listen(7491, cluster.node("a").address).unref();
    };
    return { ...driver, async connect(node, address) {
      const own = await dial(address);
      const leader = await driver.connect(cluster.node("c"));
      const role = async () => ((await own.ask({ op: "role" })) === "waiting" ? "waiting" : "peer");
      return {
        role,
        read: leader.read,
        write(key, value) {
          if (globalThis.late === undefined) openLatePort();
          return role().then(() => leader.write(key, value));
        },
        readCopy: (keys) => Promise.all(keys.map((key) => own.ask({ op: "read", key }))),
        sources: () => own.ask({ op: "sources" }),
        close: () => [own, leader].forEach((it) => it.close()),
      };
    } };
  }`;

await Promise.all([
  t.test("peers serve without a primary, and see each other's addresses", async (t) => {
    const steps = [{ atMs: 0, fault: "isolate-host", on: "b", forMs: 1_200 }];
    const cwd = mockProject(t, { workload: "probe", calmMs: 200, steps }, PEERS);
    const run = await runIn(cwd, RUN);
    const whyOf = (check: string) => run.checks.find(({ name }) => name === check)?.why;
    t.same(problemsOf(run), [], "the cut is proven by the greeting alone");
    t.same([run.system?.warnings, run.system?.figures], [undefined, {}]);
    t.match(whyOf("sources"), /^127\.\d+\.5\.2 127\.\d+\.5\.3$/);
    t.match(whyOf("divergence"), /^\d+ keys compared on a, b, c$/);
    t.equal(whyOf("late-port"), '{"connections":0}', "a port that opens on demand gets no probe");
  }),

  fullSizeTest("the probe leaves a peer that hangs", async (t) => {
    const steps = [{ atMs: 0, fault: "pause-host", on: "active" }];
    const cwd = mockProject(t, { workload: "probe", calmMs: 200, steps }, PEERS);
    t.same(problemsOf(await runIn(cwd, RUN)), []);
    const served = operationsIn(cwd).filter((it) => it.role === "probe" && it.end.kind === "ok");
    t.equal(served[0]?.node, "a");
    t.not(served.at(-1)?.node, "a");
  }),

  t.test("a follower that stays behind fails, by plain reads too", async (t) => {
    const steps = [{ atMs: 0, fault: "isolate-host", on: "b", forMs: 1_200 }];
    const scenario = { workload: "probe", calmMs: 200, steps, converge: "redundant" };
    const cwd = mockProject(t, scenario, "failoverMs: () => 500");
    const flags = "--option catchUpMs=1h --option copyLagMs=1s --reporter html:run.html";
    const run = await runIn(cwd, `${RUN} ${flags}`);
    t.match(problemsOf(run), { length: 1, 0: { name: "catch-up", why: /^b is still behind c/ } });
    t.match(run.divergence, { unit: "key", silentBlocks: 0, way: "one" });
    t.match(readFileSync(join(cwd, "run.html"), "utf8"), /b against c.*key \d+: behind/s);
    t.match(JSON.parse(await nodeIn(cwd, BIN, "check", LATEST, "--json")), {
      stored: { isSame: true },
    });
  }),

  fullSizeTest("readers stay on a deposed primary, and writers do not", async (t) => {
    const steps = [
      { atMs: 0, fault: "isolate-host", on: "active" },
      { when: { after: "takeover", plusMs: 1_500 }, fault: "kill-host", on: "same" },
    ];
    const cwd = mockProject(t, { workload: "short", calmMs: 200, steps });
    await runIn(cwd, `${RUN} --option electionMs=3000`);
    const served = operationsIn(cwd).filter(({ end }) => end.kind === "ok");
    const movedAt = served.find(({ node }) => node === "a")?.invokedAt ?? Number.NaN;
    const stayed = served.filter(({ node, invokedAt }) => node === "c" && invokedAt > movedAt);
    t.same([...new Set(stayed.map(({ f }) => f))], ["read"]);
  }),
]);
