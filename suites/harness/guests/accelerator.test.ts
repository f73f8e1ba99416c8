/** The setting that chooses between KVM and the emulator, and what a record says of them. */
import t from "tap";
import { findServers } from "../../../chaos/cli/start/doctor/diagnose.ts";
import { acceleratorIn } from "../../../harness/check/native/accelerator.ts";
import { acceleratorOfImage, allowedOf } from "../../../harness/guests/image/accelerator.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import { requireChosen } from "../../../node/qemu/accelerator.ts";
import { readPinned, verdictOf } from "../../chaos/quick/verdict/pinned-record.ts";

const skip = process.platform !== "linux" && "needs Linux";
const kvm = ["-accel", "kvm"];
const tcg = ["-accel", "tcg"];

await t.test("the setting limits the hosts' choice", async (t) => {
  const allowed = (setting?: string) => allowedOf({ kvm, tcg }, { FAULTLINE_ACCELERATOR: setting });
  for (const setting of [undefined, "", "auto"]) t.strictSame(allowed(setting), { kvm, tcg });
  t.strictSame(allowed("kvm"), { kvm });
  t.strictSame(allowed("emulator"), { tcg });
  t.throws(() => allowed("tcg"), /must be auto, kvm or emulator, got "tcg"/);
  t.equal(acceleratorOfImage({ FAULTLINE_ACCELERATOR: "emulator" }), "tcg");
});

await t.test("doctor names the choice, and warns of a bad setting", { skip }, async (t) => {
  const findingWith = async (setting: string) =>
    (await findServers({ PATH: "", FAULTLINE_ACCELERATOR: setting })).find(
      ({ name }) => name === "accelerator",
    );
  t.match(await findingWith("emulator"), { state: "ok", found: /^the emulator, as/ });
  t.match(await findingWith("KVM"), { state: "warn", found: /must be auto, kvm or emulator/ });
});

await t.test("a boot that needs KVM fails with the reason", async (t) => {
  const reported: object[] = [];
  const report = (_what: string, fields: object): void => void reported.push(fields);
  const proofFailure = "its guest did not boot";
  t.equal(requireChosen({ accelerator: "tcg", proofFailure }, report), "tcg");
  t.strictSame(reported, [{ accelerator: "tcg", proofFailure }]);
  t.throws(() => requireChosen({ accelerator: null, proofFailure }, report), /did not boot/);
  t.throws(() => requireChosen({ accelerator: null }, report), /no access to \/dev\/kvm/);
});

await t.test("a run counts as emulated if any boot was", async (t) => {
  const event = (what: string, fields: object) =>
    ({ at: 0, source: "harness", what, ...fields }) as RunEvent;
  const of = (mount: string, ...boots: string[]) =>
    acceleratorIn([
      event("guest", { mount }),
      ...boots.map((accelerator) => event("guest-accelerator", { accelerator })),
    ]);
  t.strictSame([of("loop"), of("kvm"), of("tcg")], [undefined, "kvm", "tcg"]);
  t.equal(of("tcg", "kvm", "kvm"), "kvm");
  t.equal(of("tcg", "kvm", "tcg"), "tcg");
});

await t.test("with KVM, only a compose guest's clock has a known lag", async (t) => {
  const withKvm = 'event {"source": "host a", "what": "guest-accelerator", "accelerator": "kvm"}';
  const lagAfter = async (...edits: string[]) =>
    (await verdictOf(readPinned("level3-pass"), edits, t.testdir())).system?.figures?.[
      "guestClockLagMs"
    ];
  t.equal(await lagAfter(withKvm), 7_794);
  t.equal(await lagAfter("drop guest-member"), 7_794, "an emulated image");
  t.equal(await lagAfter("drop guest-member", withKvm), null, "an image with KVM");
});
