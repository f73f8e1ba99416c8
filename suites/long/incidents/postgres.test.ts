/** Under every fault that the pair accepts, a live cluster reports what a `pg` client sees. */
import t from "tap";
import { type BuiltInFault, FAULTS } from "../../../chaos/faults/registry.ts";
import { needsMount } from "../../support/native.ts";
import { toPostgres } from "../../support/outside/client.ts";
import {
  BOTH_LANS,
  compareEach,
  fault,
  hang,
  liveCluster,
  workFolder,
} from "../../support/outside/comparison.ts";
import { needs } from "../../support/servers.ts";

type Name = BuiltInFault["name"];
type Fields = Readonly<Record<string, unknown>>;

const options = { skip: needsMount().skip || needs("postgres").skip, timeout: 900_000 };

const REFUSED: readonly string[] = [
  "crash-host",
  "stop-host",
  "replace-host",
  "kill-storage",
  "memory-bitflip",
] satisfies Name[];

/** A fault that is not listed is injected once, on the active host. */
const VARIANTS: Readonly<Record<string, readonly Fields[]>> = {
  "restart-host": [{ on: "standby" }],
  "pause-host": [{ on: "standby" }],
  "cut-power": [{}],
  "kill-quorum": [{ on: "q1" }],
  "restore-quorum": [{ on: "q1" }],
  "refuse-link": [{ on: "standby", channels: ["lan"] }],
  "delay-link": [{ on: "active", channels: ["alink"], latencyMs: 10 }],
  "flap-link": [{ on: "active", channels: ["alink"], downMs: 500, upMs: 500 }],
  "break-disk": [{ on: "active", how: "stall" }],
  "jump-clock": [{ on: "active", byMs: 60_000 }],
  "drift-clock": [{ on: "active", percent: 1 }],
  "lose-site": [{ on: "recovery" }, { on: "primary" }],
} satisfies Partial<Record<Name, readonly Fields[]>>;

const ONE_SITE = "--sites one";
const FLAGS: Readonly<Record<string, string>> = {
  "isolate-site": "--sites two",
  "cut-site-power": "--sites two",
  "lose-site": "--dr 20ms",
} satisfies Partial<Record<Name, string>>;

for (const flags of new Set([ONE_SITE, ...Object.values(FLAGS)])) {
  await t.test(`a pair with ${flags}`, { ...options }, async (t) => {
    const cluster = await liveCluster(t, `--guest postgres ${flags}`, workFolder(t));
    for (const name of REFUSED) {
      const reason = name === "memory-bitflip" ? /no VM in memory/ : new RegExp(name);
      await t.rejects(fault({ fault: name, on: "active" })(cluster, t), reason);
    }
    const cases = FAULTS.map(({ name }) => name)
      .filter((name) => !REFUSED.includes(name) && (FLAGS[name] ?? ONE_SITE) === flags)
      .flatMap((name) =>
        (VARIANTS[name] ?? [{ on: "active" }]).map((it) => ({ fault: name, ...it })),
      )
      .map((fields) => [Object.values(fields).join(" "), fault(fields)] as const);
    await compareEach(t, cluster, toPostgres, {
      "both client networks are cut": BOTH_LANS,
      ...Object.fromEntries(cases),
    });
  });
}

await t.test("a frozen host, whose guest still answers pings", { ...options }, async (t) => {
  const cluster = await liveCluster(t, "--guest postgres", workFolder(t));
  await compareEach(t, cluster, toPostgres, {
    "control: both client networks are cut": BOTH_LANS,
    "too briefly for the switch to notice": fault({ fault: "pause-host", on: "active" }, 280),
    "too briefly for a failover": fault({ fault: "pause-host", on: "active" }, 600),
    "until after a failover": fault({ fault: "pause-host", on: "active" }),
  });
});

await t.test("Level 1", { ...options }, async (t) => {
  const cluster = await liveCluster(t, "--guest postgres --level 1", workFolder(t));
  await compareEach(t, cluster, toPostgres, {
    "the client networks are cut": BOTH_LANS,
    "the program hangs": hang("postgres\0-D", "postgres: "),
    "the storage's links stall": fault({ fault: "jam-link", on: "storage" }, 600),
    "the storage is killed": fault({ fault: "kill-storage", on: "storage" }),
    "the host is killed": fault({ fault: "kill-host", on: "active" }),
  });
});
