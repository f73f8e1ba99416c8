/**
 * Every command, flag and listed choice of release f1906709 is still accepted. The fixture
 * `commands.txt` lists them; there, `--x=` is a flag that takes a value. Each command line in this
 * test ends in a usage error, so nothing runs.
 */
import { readFileSync } from "node:fs";
import t from "tap";
import { commandHere } from "../chaos/cli/here.ts";
import { FIXTURES } from "./fixtures.ts";

/** The parser reports the first unknown option, so it accepted whatever came before this one. */
const LAST = "--end-of-test";

async function isAccepted(command: string, flag = ""): Promise<boolean> {
  const [name = "", choices] = flag.split("=");
  const stopsAt = async (error: RegExp, ...args: string[]): Promise<boolean> => {
    const words = [...command.split(" "), ...args].filter((word) => word !== "");
    return error.test((await commandHere(".", ...words)).err);
  };
  if (choices === "") return stopsAt(/argument missing/, name);
  for (const choice of choices?.split("|") ?? [""]) {
    const error = new RegExp(`unknown option '${LAST}'|required option`);
    if (!(await stopsAt(error, name, choice, LAST))) return false;
  }
  return true;
}

await t.test("the released commands and flags are accepted", async (t) => {
  const lines = readFileSync(`${FIXTURES}/f1906709/commands.txt`, "utf8").trim().split("\n");
  t.equal(lines.length, 36);
  for (const line of lines) {
    const [command = "", flags = ""] = line.split(":");
    const refused: string[] = [];
    // The first, empty flag stands for the command itself.
    for (const flag of flags.split(" ")) {
      if (!(await isAccepted(command, flag))) refused.push(flag || command);
    }
    t.same(refused, [], command);
  }
});

await t.test("a removed command, flag or choice is noticed", async (t) => {
  t.notOk(await isAccepted("gone"));
  t.notOk(await isAccepted("dr gone"));
  for (const flag of ["--gone", "--gone=", "--bed=sim|gone", "--json="]) {
    t.notOk(await isAccepted("run", flag), flag);
  }
});
