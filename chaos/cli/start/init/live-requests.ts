/** Checks the request file of `init --guest --workload`, which the live cluster will keep sending. */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import type { ServiceAddress } from "../../../../harness/docker/file/published.ts";
import {
  behindPublished,
  nodesNamed,
  nodesOf,
  unknownService,
} from "../../../../harness/docker/file/stack.ts";
import type { LiveRequests } from "../../../../harness/guests/compose/project/overlay.ts";
import type { GuestSource } from "../../../../harness/guests/compose/read/source.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { CLUSTER_HOST } from "../../../../harness/workload/clients/http.ts";
import { refuseCommandInSetup } from "../../../../harness/workload/requests/commands/uses.ts";
import { requestFileAt } from "../../../../harness/workload/requests/syntax/file.ts";
import { type Line, mistake } from "../../../../harness/workload/requests/syntax/mistake.ts";
import { addressOfUrl, traitsOf } from "../../../../harness/workload/traits.ts";

/** The user `node` of Faultline's image. */
const CONTROLLER_ID = 1_000;

export interface CheckedRequests extends LiveRequests {
  readonly origins: readonly ServiceAddress[];
  /** The URLs of listed services that the requests call, in the form of `client`. */
  readonly clients: readonly string[];
  readonly notes: readonly string[];
}

/** @throws UsageError; HarnessError BAD_SCENARIO with the line of a mistake */
export function readLiveRequests(
  workload: string,
  { listed, config }: Pick<GuestSource, "listed" | "config">,
  cwd: string,
): CheckedRequests {
  if (traitsOf(workload).requests === undefined)
    throw new UsageError(
      "a live cluster takes only a request file as its --workload",
      "Give a .har file, and init drafts request files. Or leave --workload out, and it writes a requests.http to fill in.",
    );
  const file = resolve(cwd, workload);
  const requests = requestFileAt(file);
  const { origins, inputs, notes } = requests;
  refuseCommandInSetup(requests, "a live cluster");
  const files = Object.keys({ ...inputs.files, ...inputs.binaries });
  for (const path of files) requireReadable(path);
  const stack = { nodes: nodesOf(config) };
  const targets = origins
    .filter(({ text }) => addressOfUrl(text).address !== CLUSTER_HOST)
    .map((origin) => targetOf(origin, stack));
  return {
    file,
    files,
    variables: Object.keys(inputs.variables),
    networks: [...new Set(targets.flatMap(({ networks }) => networks))],
    origins: targets.map(({ to }) => to),
    clients: targets.filter(({ service }) => listed.includes(service)).map(({ client }) => client),
    notes,
  };
}

function targetOf(origin: Line, stack: Parameters<typeof nodesNamed>[0]) {
  try {
    const to: ServiceAddress = behindPublished(stack, addressOfUrl(origin.text));
    const [node] = nodesNamed(stack, to.address);
    if (node === undefined) throw unknownService(stack, to.address);
    const { service, networks } = node;
    if (networks.length === 0)
      throw new HarnessError("BAD_SCENARIO", `${service} has network_mode, so it has no name`, {
        hint: "Put it on a network, or call the service whose network it shares.",
      });
    return { service, networks, to, client: `${new URL(origin.text).protocol}//vm:${to.port}` };
  } catch (error: unknown) {
    throw error instanceof HarnessError ? mistake(origin, error.message, error.hint) : error;
  }
}

/** Only on Linux does a bind mount keep the file's owner. */
function requireReadable(path: string): void {
  const { uid, gid, mode } = statSync(path);
  const bit = uid === CONTROLLER_ID ? 0o400 : gid === CONTROLLER_ID ? 0o040 : 0o004;
  if (process.platform !== "linux" || (mode & bit) !== 0) return;
  throw new UsageError(
    `the cluster's controller runs as user ${CONTROLLER_ID}, which cannot read ${path}`,
    "Give it `chmod a+r`: its folder may stay private. Or pass secrets as {{$processEnv NAME}}.",
  );
}
