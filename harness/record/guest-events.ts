/** What the harness records about a native or compose guest. */

import type { BootPlan, MemberChange, VolumeDamage } from "./members.ts";

export interface GuestEvents {
  /** A native guest. An image has the `mount` `kvm`, or `tcg` if it is emulated. For a checkpointed VM, `guest-accelerator` overrides that. */
  guest: {
    name: string;
    version: string | null;
    mount: "loop" | "fuse2fs" | "kvm" | "tcg";
    isCheckpointed?: boolean;
    data?: string;
  };
  /** The services around a protected one, and their site. That is null if they were not started. */
  application: { services: readonly string[]; site: "a" | "b" | null };
  /** At the start of the load: the service of a compose file that gets the writes, unless it is in the guest. */
  "write-receiver": { service: string };
  /** At each boot of a checkpointed VM. Null: it must use KVM, and cannot. */
  "guest-accelerator": { accelerator: "kvm" | "tcg" | null; proofFailure?: string };
  /** A standby was to use KVM, and cannot. It will not take over a VM that runs with KVM. */
  "standby-without-kvm": { why: string };
  /** A checkpointed VM has called this name or address outside itself, and was refused. */
  "guest-outgoing": { target: string };
  /** Of the time since the last report. With `untilUs` it holds until then, or if null while the VM replies. */
  "guest-load": { isBusy: boolean; busyShare: number; untilUs?: number | null };
  /**
   * A member of a compose guest changed its state. `recreated`: its writable layer was dropped.
   * `status` is that of its exit. Each boot begins with `waiting`, and each start leaves the
   * member's health unknown. `left-down`: this boot will not start it.
   */
  "guest-member": MemberChange;
  /** The run has waited for the members. `logs` has the last lines of those that are not up. */
  "members-awaited": {
    outcome: "up" | "overdue" | "not-served";
    logs: readonly { member: string; lines: readonly string[] }[];
  };
  /** A native guest's page cache was written back, unless that took too long. `fromAtUs`: after a fault. */
  "written-back": { isDone: boolean; fromAtUs?: number };
  "files-damaged": VolumeDamage;
  /** The guest's files could not be listed, so `files-damaged` may be missing. */
  "files-not-listed": { when: "before" | "after" };
  /** At each boot of a compose guest: what its takeovers do. */
  "guest-boot": BootPlan;
  /** Why a compose guest is about to end. node/native/boot-failures.ts lists the codes. */
  "guest-failed": { code: string; member?: string; hint: string };
  /** A warning for the verdict, whose evidence the record has only in words. */
  "guest-warning": { text: string };
  /** The files that an isolated program wrote outside the volume. */
  "guest-files": { host: string; count: number; latest: readonly string[] };
  /** At the end of the fault phase: a native guest's last line, and its commonest error since it served. */
  "guest-log": { host: string; last: string; error?: string; count?: number };
  /** A native guest's last lines before the fault of `atInjectUs`, and its first ones after it. */
  "guest-log-around": {
    host: string;
    atInjectUs: number;
    before: readonly string[];
    after: readonly string[];
  };
  /** `skipped`: the copy does not claim to be complete, or a fault has damaged its blocks. */
  fsck: { host: string; result: "clean" | "errors" | "skipped" | "failed"; why: string };
}
