/** The setting that chooses between KVM and the emulator, and what a record says of them. */
import t from "tap";
import { findServers } from "../../../chaos/cli/start/doctor/diagnose.ts";
import { acceleratorIn, describeUnfitStandby } from "../../../harness/check/native/accelerator.ts";
import {
  acceleratorOfImage,
  allowedOf,
  checkpointedKvm,
  describeAccelerators,
} from "../../../harness/guests/image/accelerator.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import { hintOnStart } from "../../../harness/vm/real/start-hints.ts";
import { requireChosen } from "../../../node/qemu/accelerator.ts";
import { renderVerdict } from "../../../reports/text/line.ts";
import { readPinned, verdictOf } from "../../chaos/quick/verdict/pinned-record.ts";

const skip = process.platform !== "linux" && "needs Linux";
const kvm = ["-accel", "kvm"];
const tcg = ["-accel", "tcg"];
const event = (what: string, fields: object) =>
  ({ at: 0, source: "host b", what, ...fields }) as RunEvent;
const boot = (accelerator: string) => event("guest-accelerator", { accelerator });
const withKvm = 'event {"source": "host a", "what": "guest-accelerator", "accelerator": "kvm"}';

await t.test("the setting limits the hosts' choice", async (t) => {
  const allowed = (setting?: string) => allowedOf({ kvm, tcg }, { FAULTLINE_ACCELERATOR: setting });
  for (const setting of [undefined, ""]) t.strictSame(allowed(setting), { tcg }, "the default");
  t.strictSame(allowed("auto"), { kvm, tcg });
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
  const lagAfter = async (...edits: string[]) =>
    (await verdictOf(readPinned("level3-pass"), edits, t.testdir())).system?.figures?.[
      "guestClockLagMs"
    ];
  t.equal(await lagAfter(withKvm), 7_794);
  t.equal(await lagAfter("drop guest-member"), 7_794, "an emulated image");
  t.equal(await lagAfter("drop guest-member", withKvm), null, "an image with KVM");
});

await t.test("doctor offers KVM as untried, where there is one", async (t) => {
  t.match(
    describeAccelerators({}, "open"),
    /^Level 3 uses the emulator.*auto or kvm.*not been tried/,
  );
  t.match(describeAccelerators({}, "closed"), /auto or kvm.*VM images are emulated/);
  t.equal(describeAccelerators({}, "absent"), "the emulator: there is no /dev/kvm");
  const asked = { FAULTLINE_ACCELERATOR: "kvm" };
  t.match(describeAccelerators(asked, "open"), /^Level 3 uses KVM, which has not been tried/);
  t.throws(() => describeAccelerators(asked, "absent"), /no access/);
});

await t.test("a checkpointed guest keeps kvmclock, but no page that KVM writes", async (t) => {
  const processor = checkpointedKvm("host").at(-1);
  t.notMatch(processor, /kvm=off|kvmclock/);
  t.match(processor, /asyncpf=off.*steal-time=off.*pv-eoi=off/);
});

await t.test("with KVM, the pair's time stands apart from the warm-up", async (t) => {
  const verdict = await verdictOf(readPinned("level3-pass"), [withKvm], t.testdir());
  const [emulated] = (await verdictOf(readPinned("level3-pass"), [], t.testdir())).recovery;
  const [{ pairMs, emulatorMs, measuredMs } = {}] = verdict.recovery;
  t.equal(pairMs, emulated?.pairMs);
  t.ok(Number(pairMs) < Number(measuredMs));
  t.equal(emulatorMs, undefined);
  const text = renderVerdict(verdict, { width: 80, colour: false, isTty: false });
  t.match(text, /pair's time.*after that.*warm-up under KVM/s);
});

await t.test("a standby without KVM matters only if the VM has it", async (t) => {
  const unfit = event("standby-without-kvm", { why: "its guest did not boot" });
  t.match(describeUnfitStandby([unfit, boot("kvm")]), /host b cannot take it over: its guest/);
  t.equal(describeUnfitStandby([unfit, boot("tcg")]), undefined);
  t.equal(describeUnfitStandby([boot("kvm")]), undefined);
});

await t.test("a failed start names the emulator, or the newer processor", async (t) => {
  const hint = (isImage: boolean, ...events: RunEvent[]) =>
    hintOnStart(events, event("vm", {}), { name: "db", isImage, output: "See its log." });
  const variable = "FAULTLINE_ACCELERATOR=emulator";
  t.match(hint(false, boot("kvm")), variable);
  t.match(hint(true, event("guest", { mount: "kvm" })), variable, "also below Level 3");
  t.equal(hint(false, boot("tcg")), "See its log.");
  const refused = event("guest-not-started", { cause: "exit", isProcessorRefused: true });
  for (const sign of [refused, event("guest-member", { status: 132 })])
    t.match(hint(false, boot("tcg"), sign), "--option processor=x86-64-v3");
  t.notMatch(hint(false, refused), "processor=", "Level 2 has the machine's own processor");
});
