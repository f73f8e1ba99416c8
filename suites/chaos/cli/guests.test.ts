/**
 * `--guest` selects the application that the VM runs. A user's WebAssembly module runs, and every
 * invalid choice is refused before anything starts.
 */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { claimForGuest } from "../../../harness/vm/real/stored-guest.ts";
import { assembleGuest, type TinyGuest } from "../../node/machine/tiny-guest.ts";
import { commandHere } from "./here.ts";

const RUN = "run level3/kill-active --bed sim --seed 1";
const moduleOf = (guest: TinyGuest): Buffer => Buffer.from(assembleGuest(guest));
const faultline = (dir: string, line: string) => commandHere(dir, ...line.split(" "));

await t.test("the example guest survives a failover, and replay needs it too", async (t) => {
  const source = readFileSync("node/guests/example/index.ts", "utf8");
  t.ok(source.split("\n").length < 100);
  const dir = t.testdir({ "mine.wasm": readFileSync("node/guests/example.wasm") });
  const line = "run level2/kill-active --bed sim --seed 1 --workload probe --guest ./mine.wasm";
  t.match(await faultline(dir, `${line} --verbose`), { status: 0, out: /--guest/ });
  t.match(await faultline(dir, "replay .faultline/runs/latest --guest sqlite"), {
    status: 4,
    err: /the run had the guest .*mine.wasm/,
  });
  t.match(await faultline(dir, "replay .faultline/runs/latest --guest mine.wasm"), {
    status: 0,
    out: /identical/i,
  });
});

await t.test("a wrong guest is refused by name with exit status 4", async (t) => {
  const steps = "steps: [{ atMs: 0, fault: kill-host, on: active }]";
  const dir = t.testdir({
    "text.wasm": "text",
    "wasi.wasm": moduleOf({ imports: [{ module: "wasi", name: "fd_write", signature: "()" }] }),
    "type.wasm": moduleOf({ imports: [{ module: "faultline", name: "now", signature: "()i32" }] }),
    "bare.wasm": moduleOf({ bodies: { session_fin: null } }),
    "v2.wasm": moduleOf({ bodies: { abi_version: [0x41, 2] } }),
    "good.wasm": moduleOf({}),
    "file.yaml": `guest: ./good.wasm\n${steps}`,
    "sqlite.yaml": `guest: sqlite\n${steps}`,
    "small.yaml": `guest: sqlite\ntopology: { memoryPages: 16 }\n${steps}`,
  });
  const refusals = {
    [`${RUN} --guest nope`]: /there is no guest "nope"/,
    [`${RUN} --guest ./missing.wasm`]: /cannot read the guest .*missing.wasm/,
    [`${RUN} --guest text.wasm`]: /text.wasm: GUEST_NOT_WASM/,
    [`${RUN} --guest wasi.wasm`]: /imports the function wasi.fd_write/,
    [`${RUN} --guest type.wasm`]: /imports now\(\) -> i32, not now\(\) -> i64/,
    "up --guest bare.wasm": /exports no function session_fin/,
    "sim --seeds 1..2 --guest v2.wasm": /speaks ABI 2/,
    "limits --guest v2.wasm": /speaks ABI 2/,
    "run file.yaml": /good.wasm must be given with --guest/,
    "run sqlite.yaml --guest kv": /written for the guest sqlite/,
    "run small.yaml": /sqlite needs memoryPages of at least 32/,
    "run level2/kill-active --bed compose --guest good.wasm": /does not run in bed compose/,
    "sim --seeds 1..2 --guest good.wasm --queue redis://127.0.0.1:1": /only built-in guests/,
    "run any/kill-primary --system etcd --guest sqlite": /etcd has no VM/,
  };
  for (const [line, err] of Object.entries(refusals))
    t.match(await faultline(dir, line), { status: 4, err }, line);
  t.notOk(existsSync(join(dir, ".faultline/runs")));
});

await t.test(
  "data folders stay with their guest, and none is marked after a refusal",
  async (t) => {
    const dir = t.testdir({ fresh: {}, used: { "a.disk": "", guest: "sqlite\n" } });
    const folders = ["fresh", "used"].map((name) => join(dir, name));
    for (const guest of [undefined, "/x/mine.wasm"])
      t.throws(() => claimForGuest(folders, { guest }), /holds the data of the guest sqlite/);
    t.notOk(existsSync(join(dir, "fresh/guest")));
    claimForGuest(folders, { guest: "sqlite" });
    t.equal(readFileSync(join(dir, "fresh/guest"), "utf8"), "sqlite\n");
  },
);
