/** The test that a host makes of KVM, here of the emulator. long/machine/kvm runs it with KVM. */
import t from "tap";
import { acceleratorsOf, bootCommand } from "../../../harness/guests/image/qemu.ts";
import type { CheckpointedFile } from "../../../node/ports/process-file.ts";
import { proveCheckpoints } from "../../../node/qemu/checkpoint-proof.ts";
import { needsImage } from "../../support/vm-image.ts";

t.setTimeout(300_000);
const NEEDS = { ...needsImage(), timeout: 120_000 };
const MEMORY_MB = 64;

const listen = { address: "127.0.0.1", port: 7_483 };
const options = { memoryMB: MEMORY_MB, cpus: 1 };
const command = bootCommand({ ...listen, dir: "/", options }, 6_379, true);

function fileWith(changes: Partial<CheckpointedFile["checkpoints"]>): CheckpointedFile {
  const usual = { accelerators: acceleratorsOf(true), memoryBytes: MEMORY_MB * 2 ** 20 };
  return {
    ...{ name: "vm", command, path: "/usr/bin:/bin:/usr/sbin:/sbin", isUnprivileged: false },
    ...{ listen, ping: "", ready: null, startMs: 1, logFile: "/dev/null", imageBytes: 2 ** 30 },
    checkpoints: { ...usual, guestPort: 6_379, ...changes },
  };
}

/** Gives a resumed QEMU a memory whose changes the host does not see. */
const UNSHARED = `case "$*" in *-incoming*)
  for word; do shift; set -- "$@" "$(printf %s "$word" | sed s/share=on/share=off/)"; done
esac
exec "$@"`;

await t.test("checkpoints that work pass", NEEDS, async (t) => {
  t.equal(await proveCheckpoints(fileWith({}), "tcg"), null);
});

await t.test("a QEMU that does not start is quoted", NEEDS, async (t) => {
  const file = fileWith({ accelerators: { kvm: ["-accel", "absent"] } });
  t.match(await proveCheckpoints(file, "kvm"), "invalid accelerator absent");
});

await t.test("a restored guest whose writes are not tracked fails", NEEDS, async (t) => {
  const file = fileWith({ proofCommand: ["sh", "-c", UNSHARED, "-", ...command] });
  t.equal(await proveCheckpoints(file, "tcg"), "its guest did not continue from a checkpoint");
});
