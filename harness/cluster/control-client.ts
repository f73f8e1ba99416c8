import { HarnessError, type HarnessErrorCode, messageOf } from "../errors.ts";
import { fetchText } from "../process/fetch-text.ts";
import type { ClusterFile } from "./cluster-file.ts";
import { type ControlAnswer, type ControlRequest, SECRET_HEADER } from "./control.ts";

/** An audit of large disks, or a host that is slow to start, takes its time. */
const ANSWER_WITHIN_MS = 30_000;

/**
 * @returns what the cluster answers: its shape belongs to the request
 * @throws HarnessError CLUSTER_LOST when it does not answer; what it refused, with its own code
 */
export async function askCluster(cluster: ClusterFile, asked: ControlRequest): Promise<unknown> {
  const { address, port } = cluster.control;
  let answer: ControlAnswer;
  try {
    const init = {
      method: "POST",
      headers: { [SECRET_HEADER]: cluster.secret, connection: "close" },
      body: JSON.stringify(asked),
    };
    const { text } = await fetchText(`http://${address}:${port}/`, init, ANSWER_WITHIN_MS);
    // The other end is this program.
    answer = JSON.parse(text) as ControlAnswer;
  } catch (cause: unknown) {
    throw new HarnessError(
      "CLUSTER_LOST",
      `cluster ${cluster.name} at ${address}:${port}: ${messageOf(cause)}`,
      {
        hint: "Look at the terminal in which faultline up runs.",
        cause,
      },
    );
  }
  if (answer.ok) return answer.value;
  // Its codes are this program's.
  throw new HarnessError(answer.code as HarnessErrorCode, answer.message, { hint: answer.hint });
}
