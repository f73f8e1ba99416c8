/**
 * Flags that were renamed keep their old, released name as an alias. Each alias sets the same
 * option as its successor, and stays out of `--help`.
 */
import { Command } from "@commander-js/extra-typings";
import t from "tap";
import { faultOptions } from "../../../chaos/cli/cluster/fault-flags.ts";
import { ALIASES, addAliases } from "../../../chaos/cli/shared/aliases.ts";
import { settingsOf } from "../../../chaos/uses/distance/question/settings.ts";
import { commandHere } from "./here.ts";

/** A command line, and the options that the command then reads. */
const RELEASED: Readonly<Record<string, object>> = {
  "run --minutes 2": { timeLimit: 120_000 },
  "sim --minutes 30s": { timeLimit: 30_000 },
  "shrink --seconds 90": { timeLimit: 90_000 },
  "check --budget-ms 0": { timeLimit: 0 },
  "replay --times 4": { runs: 4 },
  "shrink --times 4": { runs: 4 },
  "run --keep": { keepCluster: true },
  "up --name mine": { cluster: "mine" },
  "fault --rate 50": { bandwidth: 50 },
  "limits --link ping.txt": { ping: "ping.txt" },
  "limits --dr": { withDr: true },
  "limits --miles 0..9": { miles: "0..9" },
  "limits --km 365": { km: "365" },
  "sim --profile pool": { profile: "pool" },
};

await t.test("a released name sets its successor's value, in that one's unit", async (t) => {
  for (const [line, options] of Object.entries(RELEASED)) {
    const words = line.split(" ");
    const program = new Command().exitOverride();
    const command = program.command(words[0] ?? "");
    addAliases(program);
    program.parse(words, { from: "user" });
    t.strictSame(command.opts(), options, line);
  }
});

await t.test("a released name and its successor are refused together", async (t) => {
  const both = await commandHere(".", "sim", "--time-limit", "1h", "--minutes", "1");
  t.match(both, { status: 4, err: "--minutes is another name for --time-limit" });
});

await t.test("help shows only the successor", async (t) => {
  for (const { commands, released, sets } of ALIASES) {
    const [flag] = released.split(" ");
    for (const command of commands) {
      const isTested = Object.keys(RELEASED).some((it) => it.startsWith(`${command} ${flag}`));
      t.ok(isTested, `${command} ${flag} has a case above`);
      const { out } = await commandHere(".", command, "--help");
      t.notMatch(out, RegExp(`${flag}(?![\\w-])`));
      if (sets !== undefined) t.match(out, `\n  ${sets} `);
    }
  }
});

await t.test("--distance measures the points of --km and --miles, and needs a unit", async (t) => {
  const seen = (flags: Parameters<typeof settingsOf>[0]): object => {
    const { sites, isSearch, description } = settingsOf(flags);
    return { sites, isSearch, description };
  };
  t.strictSame(seen({ distance: "365km" }), seen({ km: "365" }));
  t.strictSame(seen({ distance: "0,100,250 km" }), seen({ km: "0,100,250" }));
  t.strictSame(seen({ distance: "0..600mi" }), seen({ miles: "0..600" }));
  t.throws(() => settingsOf({ distance: "365" }), /--distance needs a unit/);
  t.throws(() => settingsOf({ distance: "1km", rtt: "1ms" }), /only one of --distance and --rtt/);
});

await t.test("--bandwidth and --time-limit need a unit", async (t) => {
  const bandwidth = faultOptions().find(({ long }) => long === "--bandwidth");
  const read = (text: string): unknown => bandwidth?.parseArg?.(text, undefined);
  t.strictSame(["100Mbit", "50kB/s", "0"].map(read), [12_500, 50, 0]);
  for (const text of ["50", "1kbit", "fast"]) t.throws(() => read(text), /with a unit/, text);
  for (const command of ["run", "sim", "shrink", "check"])
    t.match(await commandHere(".", command, "--time-limit", "2"), { status: 4, err: /Add a unit/ });
});
