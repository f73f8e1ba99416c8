/** `--guest` refuses an unusable VM disk image before anything starts. No QEMU is needed. */
import t from "tap";
import { planOf } from "../../../chaos/run/suite/options.ts";
import { bootMsOf, loadGuest } from "../../../harness/guests/registry.ts";
import { wrapMessage } from "../../../reports/support/screen.ts";
import { commandHere } from "../cli/here.ts";

function qcow2(change: (head: Buffer) => unknown = () => 0): Buffer {
  const head = Buffer.alloc(512);
  head.write("QFI\xfb\0\0\0\x03", "latin1");
  head.writeBigUInt64BE(2n ** 30n, 24);
  change(head);
  return head;
}

await t.test("each mistake has its message", async (t) => {
  const dir = t.testdir({
    "good.qcow2": qcow2(),
    "overlay.qcow2": qcow2((head) => head.writeBigUInt64BE(512n, 8)),
    "external.qcow2": qcow2((head) => head.writeBigUInt64BE(4n, 72)),
    "secret.qcow2": qcow2((head) => head.writeUInt32BE(2, 32)),
    "large.qcow2": qcow2((head) => head.writeBigUInt64BE(20n * 2n ** 30n, 24)),
    "move.yaml": "steps: [{ atMs: 0, operator: migrate, on: active }]",
    "server.vmdk": "KDMV",
    "server.vhdx": "vhdxfile",
    "text.img": "no disk",
  });
  const client = "--option client=redis://vm:6379";
  for (const [words, err] of [
    [`./overlay.qcow2 ${client}`, /refers to another file/],
    [`./external.qcow2 ${client}`, /refers to another file/],
    [`./secret.qcow2 ${client}`, /is encrypted/],
    [`./large.qcow2 ${client}`, /has 20480 MiB, but the volume holds 16384/],
    [`./text.img ${client}`, /cannot boot/],
    [`./server.vmdk ${client}`, /VMDK\s+image.*qemu-img\s+convert.*server-converted/s],
    [`./server.vhdx ${client}`, /VHDX\s+image.*qemu-img\s+convert/s],
    [`./absent.raw ${client}`, /cannot be read: no such file/],
    ["./good.qcow2", /client must give the protocol and port/],
    [
      "./good.qcow2 --option client=redis://me:hunter2@vm",
      /^(?!.*hunter2).*must hold no password/s,
    ],
    ["./good.qcow2 --option client=redis://a,b", /must name one server/],
    ["./good.qcow2 --option client=http://vm:8080", /needs a client/],
    [`./good.qcow2 ${client} --option cpus=0`, /cpus must be a whole number from 1/],
    [`./good.qcow2 ${client} --level 3 --option memoryMB=8192`, /tested up to 2048 MB/],
    [`./good.qcow2 ${client} --bed sim`, /does not run in bed sim/],
  ] as const) {
    const result = await commandHere(
      dir,
      "run",
      "level2/kill-active",
      "--guest",
      ...words.split(" "),
    );
    t.match(result, { status: 4, err }, words);
  }
  for (const name of ["bitflip-active", "compared-kill-active", "stop-keep-active"]) {
    const words = `run level3/${name} --guest ./good.qcow2 ${client}`.split(" ");
    t.match(await commandHere(dir, ...words), { status: 4, err: /only one host executes/ }, name);
  }
  const { err } = await commandHere(dir, "run", "level2/kill-active", "--guest", "./server.vmdk");
  const narrow = { width: 40, messageWidth: 40, colour: false, isTty: false };
  t.match(wrapMessage(err, narrow), /^ +qemu-img convert .*qcow2'$/m, "the command is one line");
  const migration = ["run", "move.yaml", "--guest", "./good.qcow2", ...client.split(" ")];
  t.match(await commandHere(dir, ...migration), { status: 4, err: /does not support migrate/ });
});

await t.test("a suite needs a known protocol only if it names a workload", async (t) => {
  const guest = `${t.testdir({ "good.qcow2": qcow2() })}/good.qcow2`;
  await loadGuest(guest, ".");
  const given = { guest, options: { client: "tcp://vm:23" } };
  t.has(planOf(given).topology, given);
  t.throws(() => planOf({ ...given, workload: "short" }), /needs a client/);
});

await t.test("a reboot gets as long as the first boot", async (t) => {
  const spec = { guest: "/vm/server.qcow2", bootDelayMs: 0 };
  t.equal(bootMsOf(spec), 300_000);
  t.equal(bootMsOf({ ...spec, options: { startMs: 900_000 } }), 900_000);
  t.equal(bootMsOf({ guest: "postgres", bootDelayMs: 0, options: { startMs: 900_000 } }), 15_000);
});
