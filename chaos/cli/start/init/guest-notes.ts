/** What `init --guest` says about the cluster that it has described in faultline.yml. */
import { basename, delimiter, relative } from "node:path";
import { describeBoot } from "../../../../harness/check/native/boot.ts";
import { bootPlanOf } from "../../../../harness/guests/compose/manifest/boot-plan.ts";
import { manifestOf } from "../../../../harness/guests/compose/plan/launch.ts";
import { leftOutPortsOf } from "../../../../harness/guests/compose/plan/member-ports.ts";
import { mountsOf, notesOnOverlaps } from "../../../../harness/guests/compose/plan/mounts.ts";
import type { PortPlan } from "../../../../harness/guests/compose/plan/ports.ts";
import { servicesBeside } from "../../../../harness/guests/compose/project/application.ts";
import { targetOf } from "../../../../harness/guests/compose/read/fields.ts";
import type { ComposeGuest, Member } from "../../../../harness/guests/compose/read/members.ts";
import type { SiteName } from "../../../../harness/rig/rig.ts";
import { quoted } from "../../../../harness/support/command-line.ts";
import type { CheckedRequests } from "./live-requests.ts";

interface Cluster {
  readonly guest: ComposeGuest;
  readonly ports: PortPlan;
  /** The application's. */
  readonly site: SiteName;
  readonly requests: CheckedRequests | undefined;
}

/** `up --wait` returns while an application without a health check is still starting. */
const AWAIT_FIRST_WRITE = [
  "until docker compose exec -T controller faultline status |",
  "  grep 'application serving'; do sleep 2; done",
];

function namesOf({ members }: ComposeGuest): string {
  return members.map(({ name }) => name).join(", ");
}

/**
 * What will run, and what it may do to the user's machine and data.
 * @param isNew the project had no faultline.yml. Its cluster's volumes may exist all the same.
 */
export function leadOf({ guest, requests }: Cluster, isNew: boolean): readonly string[] {
  const data: string = isNew
    ? "A new protected copy starts empty."
    : "The protected copy keeps its data.";
  return [
    `${namesOf(guest)} will run at Level ${guest.level}. ${data}`,
    "The two hosts amount to root on Docker's machine: use only trusted images.",
    ...(requests === undefined ? [] : notesOnRequests(requests)),
  ];
}

function notesOnRequests({ file, variables, notes }: CheckedRequests): readonly string[] {
  const needed =
    variables.length === 0 ? "" : ` Set ${variables.join(", ")} for \`docker compose up\` too.`;
  return [
    `The cluster writes to your data: it sends the write of ${basename(file)} once a second, and more often during an incident.${needed}`,
    ...notes.map((note) => `${note}.`),
  ];
}

/** Where these services will behave otherwise than under Compose. */
export function warningsOn(guest: ComposeGuest): readonly string[] {
  const inVm =
    "Level 3 runs the members in an emulated VM, which is many times slower than a server. They cannot call anything outside it.";
  const inPool =
    "A pool does not start beside the disks of a pair. Dump their data, and run `down -v`.";
  return [
    ...(guest.level === 3 ? [inVm] : []),
    ...(guest.level === 1 ? [inPool] : []),
    ...guest.members.flatMap((member) => notesOnMember(member, guest)),
    ...notesOnOverlaps(guest),
  ];
}

export function detailsOf({ guest, ports, site, requests }: Cluster): readonly string[] {
  const { level, leftOut, members } = guest;
  const { outline } = ports;
  return [
    `All files are on ${level === 1 ? "shared storage" : "the mirror"}, except on a tmpfs. TCP ports: ${outline.ports.join(", ")}. Client: ${outline.client}.`,
    noteOnSite(members.length === 1 ? namesOf(guest) : "the guest", site, servicesBeside(guest)),
    ...(requests === undefined
      ? []
      : ["To stop the cluster's writes, run init without --workload."]),
    ...(level === 3
      ? ["The members see your bound files as they were at `up`."]
      : describeBoot(bootPlanOf(manifestOf(guest, ports)))),
    ...(leftOut.length === 0
      ? []
      : [`Left out, so that \`docker compose up\` starts none: ${leftOut.join(", ")}.`]),
    "The protected copy keeps what an earlier cluster has stored. Your own volumes are left as they are. docs/reference/protected-service.md shows how to load a dump, and how to go back.",
    "host-a and host-b get SYS_ADMIN, NET_ADMIN, SYS_PTRACE, FUSE and loop devices, without AppArmor. No other container gains a privilege.",
    "The cluster also publishes the client's port on 127.0.0.1, at ports 6380 and 6381 by default.",
  ];
}

interface Next {
  /** Of faultline.yml. */
  readonly path: string;
  readonly envFiles: readonly string[];
  readonly runs: readonly string[];
  readonly isVerbose: boolean;
}

export function commandsOf({ guest, requests }: Cluster, next: Next): readonly string[] {
  const listOf = (paths: readonly string[], separator: string): string =>
    quoted(paths.map((path) => relative(guest.cwd, path)).join(separator));
  const files = [...guest.files, next.path, ...guest.laterFiles];
  const failover = [
    ...(requests === undefined ? ["sleep 5"] : AWAIT_FIRST_WRITE),
    "docker compose kill host-a",
    "sleep 10 && docker compose exec controller faultline status",
  ];
  const commands = [
    ...(next.envFiles.length === 0
      ? []
      : [`export COMPOSE_ENV_FILES=${listOf(next.envFiles, ",")}`]),
    `export COMPOSE_FILE=${listOf(files, delimiter)}`,
    "docker compose up -d --wait",
    ...(next.isVerbose ? failover : []),
    ...next.runs,
  ];
  return ["Then try:", ...commands.map((command) => `  ${command}`)];
}

function noteOnSite(name: string, site: SiteName, services: readonly string[]): string {
  const other = site === "a" ? "b" : "a";
  const subject =
    services.length === 0
      ? `The clients of ${name} are`
      : `The application (${services.join(", ")}) is`;
  const move = site === "a" ? "--site b=all" : "no --site";
  return `${subject} at site ${site}, behind switch-${site}, and the cluster reports the figures of that site. While host-${other} is active, every call to ${name} crosses the distance between the sites. For site ${other}, run init with ${move}.`;
}

function notesOnMember(member: Member, guest: ComposeGuest): readonly string[] {
  const { name, settings } = member;
  const writable = settings.volumes
    .filter((mount) => mount.type === "bind" && mount["read_only"] !== true)
    .map(targetOf);
  const boundAs = (...kinds: readonly string[]): readonly string[] =>
    mountsOf(member, guest)
      .filter(({ kind, target }) => kinds.includes(kind) && writable.includes(target))
      .map(({ target }) => target);
  const lists = [
    [
      `These ports of the image of ${name} are not forwarded, because the cluster needs them`,
      leftOutPortsOf(member),
    ],
    [
      `These bind mounts of ${name} count as data unless you add :ro, and start without your files`,
      boundAs("volume"),
    ],
    [
      `What ${name} writes to these bind mounts is only on the mirror, and \`down -v\` deletes it`,
      boundAs("folder", "file"),
    ],
    [`These bind mounts of ${name} become read-only`, boundAs("input")],
  ] as const;
  return lists.flatMap(([text, items]) =>
    items.length === 0 ? [] : `${text}: ${items.join(", ")}.`,
  );
}
