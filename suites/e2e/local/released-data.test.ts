/**
 * A `--data` folder of release 90e8012 still starts, also with one damaged disk. It holds two VMs
 * after a clean `down`, and vm1 has 57 keys. Never regenerate it.
 */
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { gunzipSync } from "node:zlib";
import t from "tap";
import { runProgram } from "../../../chaos/cli/program.ts";
import { inShell } from "../../chaos/cli/here.ts";
import { askGuest, freePort } from "../../support/guest.ts";

const FIXTURE = "suites/compat/fixtures/90e8012";
const address = "127.0.0.1";

const DAMAGES: Readonly<Record<string, (disk: Buffer) => Buffer>> = {
  intact: (disk) => disk,
  "one changed byte": (disk) => {
    disk.write("X", disk.indexOf("vm1-value20"));
    return disk;
  },
  "cut off before its checksums": (disk) => disk.subarray(0, 24_576),
};

for (const [name, damage] of Object.entries(DAMAGES)) {
  await t.test(`a.disk: ${name}`, async (t) => {
    const files = readdirSync(FIXTURE).map((file) => {
      const bytes = gunzipSync(readFileSync(join(FIXTURE, file)));
      return [basename(file, ".gz"), file === "a.disk.gz" ? damage(bytes) : bytes] as const;
    });
    const dir = t.testdir({ data: Object.fromEntries(files) });
    const port = await freePort();
    const stop = new AbortController();
    let value: Promise<string | null> | undefined;
    const out = (text: string): void => {
      if (text.includes("kept in data"))
        value = askGuest({ address, port }, "GET", "key50").finally(() => stop.abort());
    };
    const line = ["up", "--data", "data", "--vms", "2", "--port", String(port)];
    const ended = await inShell(dir, (shell) =>
      runProgram(line, "0", { ...shell, env: process.env, out, signal: stop.signal }),
    );
    t.equal(await value, "vm1-value50", "the last keys are served", { ended });
    t.ok(readFileSync(join(dir, "data/b.disk")).includes("vm1-value20"), "b keeps its copy");
  });
}
