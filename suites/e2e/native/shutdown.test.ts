/** A VM that reboots and powers off before it serves. One that serves: long/images/reboots. */
import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { BIN, userProject } from "../../support/servers.ts";
import { sampled } from "../../support/size.ts";
import { needsImage } from "../../support/vm-image.ts";

t.setTimeout(900_000);
const NEEDS = { ...needsImage(), timeout: 300_000 };

/** Counts its boots in the first byte of the next sector. Reboots twice, and then powers off. */
const BOOT_CODE = [
  "31c0 8ed8 8ec0", // ds = es = 0
  "bb0080 b90200 ba8000", // buffer 0x8000, sector 2 of the first disk
  "b80102 cd13", // read
  "fe07", // count
  "b80103 cd13", // write
  "803f33 7308", // at "3" or above, skip the next line
  "baf90c b006 ee ebfe", // reset
  "ba0406 b80020 ef ebfe", // ACPI power-off
];

async function up(cwd: string, code: readonly string[], flags: string): Promise<string> {
  const disk = Buffer.alloc(2 ** 21);
  disk.write(code.join("").replaceAll(" ", ""), "hex");
  disk.write("\x55\xaa0 boots", 510, "latin1");
  writeFileSync(join(cwd, "vm.raw"), disk);
  const guest = "--guest ./vm.raw --option client=redis://vm:6379 --option memoryMB=64";
  const words = `up ${guest} --failure-timeout 3s ${flags}`.split(" ");
  const options = { cwd, env: { NODE_OPTIONS: "" }, reject: false, timeout: 120_000 };
  return (await execa(process.execPath, [BIN, ...words], options)).stderr.replaceAll(/\s+/g, " ");
}

function runFolderIn(cwd: string): string {
  const runs = join(cwd, ".faultline/runs");
  return join(runs, readdirSync(runs).sort()[0] ?? "");
}

/** The volume's first blocks follow its table of checksums. */
function headOf(disk: string): Buffer {
  const head = Buffer.alloc(128 * 2 ** 20);
  const file = openSync(disk, "r");
  readSync(file, head);
  closeSync(file);
  return head;
}

for (const level of sampled([1, 2, 3], 1)) {
  await t.test(`at Level ${level}, one host reboots it and keeps its writes`, NEEDS, async (t) => {
    const cwd = userProject(t);
    t.match(
      await up(cwd, BOOT_CODE, `--level ${level} --data data`),
      /vm.raw reboots.*vm.raw powered off before it served/,
    );
    const run = runFolderIn(cwd);
    const logs = readdirSync(run).filter((name) => name.endsWith(".guest.log"));
    const bootsIn = (log: string): number =>
      readFileSync(join(run, log), "utf8").split("SeaBIOS").length - 1;
    t.same(logs.map(bootsIn), [3]);
    const disks = readdirSync(join(cwd, "data")).filter((name) => name.endsWith(".disk"));
    t.same(
      disks.map((name) => headOf(join(cwd, "data", name)).includes("3 boots")),
      level === 1 ? [true] : [true, true],
    );
  });
}

await t.test("a reboot loop ends the start, which leaves no disks", NEEDS, async (t) => {
  const cwd = userProject(t);
  t.match(await up(cwd, BOOT_CODE.slice(-2), "--level 3"), "did not boot (it reset itself");
  t.notOk(existsSync(join(runFolderIn(cwd), "disks")));
});
