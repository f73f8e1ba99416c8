import { fetchText } from "../../../harness/bed/process/fetch-text.ts";
import { decodeError, HarnessError, messageOf } from "../../../harness/support/errors.ts";
import type { ClusterFile } from "./cluster-file.ts";
import { type ControlAnswer, type ControlRequest, SECRET_HEADER } from "./control.ts";

/** Generous, because auditing large disks or starting a host can be slow. */
const ANSWER_WITHIN_MS = 30_000;

/**
 * @returns the cluster's reply, whose shape depends on the request
 * @throws HarnessError CLUSTER_LOST if there is no reply; the cluster's own code if it refuses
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
    // Not validated, because the server is also Faultline.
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
  throw decodeError(answer);
}
