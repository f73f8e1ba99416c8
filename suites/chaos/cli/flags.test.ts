/** What holds for the flags of every command: units, and one value unless they are repeatable. */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import t from "tap";
import { addFaultFlags } from "../../../chaos/cli/cluster/cluster-program.ts";
import { faultOptions } from "../../../chaos/cli/cluster/fault-flags.ts";
import { buildProgram } from "../../../chaos/cli/program.ts";
import { refuseSecondValues } from "../../../chaos/cli/shared/repeated-flags.ts";
import { commandHere, inShell } from "./here.ts";

/** `--help` ends the command after its flags are parsed. */
const parse = (line: string) => commandHere(".", ...line.split(" "), "--help");

await t.test("a second value is refused, and not quoted", async (t) => {
  for (const [line, name] of Object.entries({
    "run --seed 1 --seed=2": "--seed",
    "run --bed sim --bed local": "--bed",
    "run --queue --queue redis://:swordfish@queue": "--queue",
    "limits --rtt 1ms --rtt 2ms": "--rtt",
    "report -o a.html --output b.html": "--output",
    "fault delay-link --latency 1 --latency 2": "--latency",
    "dr failover --cluster a --cluster b": "--cluster",
    "run --option password=a --option password=swordfish": "password",
    "up --policy slowDiskMs=1 --policy slowDiskMs=2": "slowDiskMs",
  })) {
    const ended = await parse(line);
    t.match(ended, { status: 4, err: RegExp(`${name} is \\w+ twice`) }, line);
    t.notMatch(ended.err, "swordfish");
  }
  const guests = await parse("run --guest compose.yml#db --guest compose.yml#app");
  t.match(guests, { status: 4, err: "Use --guest compose.yml#db,app." });
});

await t.test("nothing is refused where no value is lost", async (t) => {
  for (const line of [
    "run --seed 1 --seed 1 --json --json",
    "run --option a=1 --option b=2 --reporter html --reporter junit",
    "limits --flush a=1ms --flush b=2ms",
  ])
    t.has(await parse(line), { status: 0, err: "" }, line);
});

await t.test("exactly the flags whose help says so are repeatable", async (t) => {
  const check = (command: CommandUnknownOpts): void => {
    command.commands.forEach(check);
    const options = command.options.filter(({ required, optional }) => required || optional);
    const events = command as unknown as NodeJS.EventEmitter;
    // Without the listeners that parse the values, any two texts will do.
    events.removeAllListeners();
    refuseSecondValues(command);
    const wrong = options.filter((option) => {
      const give = (text: string) => events.emit(`option:${option.name()}`, text);
      try {
        ["first", "second"].forEach(give);
        return !option.description.includes("repeatable");
      } catch {
        return option.description.includes("repeatable");
      }
    });
    t.same(
      wrong.map(({ flags }) => flags),
      [],
      command.name(),
    );
  };
  await inShell(".", async (shell) => {
    const program = buildProgram("0.0.0", shell, () => undefined);
    await addFaultFlags(program);
    check(program);
    return 0;
  });
});

await t.test("a missing --env-file is a usage error", async (t) => {
  const line = "run --system compose.yml --env-file absent.env".split(" ");
  t.match(await commandHere(".", ...line), { status: 4, err: "absent.env does not exist" });
});

await t.test("--bandwidth and --time-limit need a unit", async (t) => {
  const bandwidth = faultOptions().find(({ long }) => long === "--bandwidth");
  const read = (text: string): unknown => bandwidth?.parseArg?.(text, undefined);
  t.strictSame(["100Mbit", "50kB/s", "0"].map(read), [12_500, 50, 0]);
  for (const text of ["50", "1kbit", "fast"]) t.throws(() => read(text), /with a unit/, text);
  for (const command of ["run", "sim", "shrink", "check"])
    t.match(await commandHere(".", command, "--time-limit", "2"), { status: 4, err: /Add a unit/ });
});
