/** The supervisor's waits and storage steps, in the BusyBox that runs them. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import { hintOf } from "../../../../node/native/boot-failures.ts";
import { HUNG_AFTER_MS } from "../../../support/hung.ts";
import { needsImage } from "../../../support/vm-image.ts";

const SCRIPTS = join(packageRoot(), "harness/guests/compose/scripts");
const options = needsImage();

/** Its reports follow on stdout too. */
async function inBusyBox(folder: string, script: string): Promise<string> {
  const start = `set -eu; exec 4>&1; run=$PWD; data=$PWD; plan=$PWD; labelled=db
    . "$0/conditions.sh"; . "$0/storage.sh"`;
  const busybox = `${process.env["FAULTLINE_VM_PARTS"]}/bin/busybox`;
  const settings = { cwd: folder, timeout: HUNG_AFTER_MS, reject: false, all: true } as const;
  return (await execa(busybox, ["sh", "-c", `${start}\n${script}`, SCRIPTS], settings)).all;
}

/** A child of the waiter stops and continues, as when a host freezes its guest. */
function interrupted(wait: string): string {
  return `mkfifo members/db/healthy
    ( sleep inf >/dev/null 2>&1 4>&- & echo $! >child; ${wait}; echo "after $(cat state)" ) &
    waiter=$!
    is_blocked() { grep -qE 'wait_for_partner|fifo_open|pipe_wait' /proc/$waiter/wchan; }
    has_ended() { ! grep -q '^State:.[RSD]' /proc/$waiter/status; } 2>/dev/null
    echo early >state
    for signal in STOP CONT STOP CONT; do
      until has_ended || is_blocked; do usleep 10000; done
      kill -$signal "$(cat child)"
      usleep 50000
    done
    echo reached >state
    exec 3<>members/db/healthy
    wait $waiter || echo "ended with $?"
    kill "$(cat child)"`;
}

await t.test("an interrupted wait is tried again", { ...options }, async (t) => {
  const folder = (): string => t.testdir({ members: { db: {} } });
  t.equal(await inBusyBox(folder(), interrupted("await db/healthy")), "after reached");
  t.match(
    await inBusyBox(folder(), interrupted(": <members/db/healthy")),
    /Interrupted system call\n.*ended with/s,
    "a plain open ends its shell",
  );
});

await t.test("a migration never replaces a volume that has files", { ...options }, async (t) => {
  const folder = t.testdir({ "%2Fdata": { file: "first" } });
  const boot = (): Promise<string> => inBusyBox(folder, "migrate db %2Fdata data; echo booted");
  const fileIn = (path: string): string => readFileSync(join(folder, path, "file"), "utf8");
  t.match(await boot(), /moved its data.*booted$/s);
  t.notOk(existsSync(join(folder, "%2Fdata")));
  await inBusyBox(folder, "mkdir %2Fdata; printf second >%2Fdata/file");
  t.match(await boot(), /leaves the other copy in the folder %2Fdata.*booted$/s);
  t.same(["volumes/data", "%2Fdata"].map(fileIn), ["first", "second"]);
});

await t.test("each code of the scripts has a remedy of its own", async (t) => {
  const files = readdirSync(SCRIPTS, { recursive: true, encoding: "utf8" });
  const text = files
    .filter((file) => file.endsWith(".sh"))
    .map((file) => readFileSync(join(SCRIPTS, file), "utf8").replaceAll(/^ *#.*/gm, ""))
    .join("\n");
  const codes = new Set(text.match(/(?<=(?:"failed|fail_as|end_guest) |failure=")[a-z-]+/g));
  t.ok(codes.size >= 6, [...codes].join());
  for (const code of codes) t.not(hintOf(code, "db"), hintOf("unknown", "db"), code);
});
