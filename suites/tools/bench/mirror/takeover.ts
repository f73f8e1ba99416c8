/** PostgreSQL's recovery after a crash, on the mirror and on a plain disk. No client is connected. */
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import type { Endpoint } from "../../../../node/ports/process-file.ts";
import { clientTool, withPlainPostgres } from "../../../support/plain-postgres.ts";
import type { Bench } from "../bench.ts";
import { RECOVERED_WITHIN } from "../native.ts";
import type { Row } from "../row.ts";
import { type Side, withBuild } from "./builds.ts";
import { inRounds, medianAndRange } from "./rounds.ts";

const TABLES = 2_000;
const CREATE_TABLES = `DO $$ BEGIN FOR n IN 1..${TABLES} LOOP
  EXECUTE format('CREATE TABLE t%s (id int)', n); END LOOP; END $$`;

export function takeover(bench: Bench): Promise<readonly Row[]> {
  return withBuild(packageRoot(), "postgres", (mirror) =>
    withPlainPostgres((at, crash) => compare(bench, mirror, { at, crash })),
  );
}

async function compare(
  bench: Bench,
  mirror: Side,
  plain: { readonly at: Endpoint; readonly crash: () => Promise<number> },
): Promise<readonly Row[]> {
  const crashes = { mirror: () => recoveryMs(mirror), plain: plain.crash };
  const recoveryRows = async (what: string, count: number): Promise<readonly Row[]> => {
    bench.say(`takeover: ${what}`);
    const rounds = await inRounds(count, crashes, (crash) => crash());
    const times = rounds.map((round) => round.mirror);
    const onPlain = rounds.map((round) => round.mirror / round.plain);
    const bounds = [{ of: "p50", atMost: 2 }] as const;
    return [
      medianAndRange(`Recovery of ${what}, n = ${count}`, times, { unit: "ms", decimals: 1 }),
      medianAndRange("… against a plain disk", onPlain, { unit: "×", decimals: 2, bounds }),
    ];
  };
  const empty = await recoveryRows("an empty database", bench.count(5, 15));
  for (const { at } of [mirror, plain]) await clientTool("psql", at, ["-c", CREATE_TABLES]);
  return [...empty, ...(await recoveryRows(`${TABLES} tables`, bench.count(3, 9)))];
}

/** From the mount on the surviving host until the database is ready. */
async function recoveryMs({ cluster }: Side): Promise<number> {
  const seen = cluster.events().length;
  const fault = await cluster.inject({ fault: "restart-host", on: "active" });
  const atOf = (name: string): number =>
    cluster
      .events()
      .slice(seen)
      .find(({ what, state }) => what === name || state === name)?.at ?? Number.NaN;
  await cluster.waitFor(() => atOf("announced") > 0, RECOVERED_WITHIN);
  await fault.heal();
  await cluster.waitFor("redundant", RECOVERED_WITHIN);
  return (atOf("announced") - atOf("guest-mounted")) / 1_000;
}
