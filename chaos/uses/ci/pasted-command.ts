/** Makes a command that repeats a run in another shell. */
import { isSecretVariable } from "../../../harness/docker/file/secrets.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { FAULTLINE, quoted } from "../../../harness/support/command-line.ts";
import { assignmentsOf, composeVariables } from "../../../harness/support/shell-variables.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import type { Plan } from "../../plan/plan.ts";

/** It begins with the shell's variables that the compose file or the request file has used. */
export function pastedCommand(words: readonly string[], { bed, workload }: Plan): string {
  const ofRequests = Object.entries(traitsOf(workload.name).requests?.inputs().variables ?? {}).map(
    ([name, value = ""]) => ({ name, value, isSecret: isSecretVariable(name, value) }),
  );
  const variables = isSimulated(bed) ? [] : [...composeVariables(), ...ofRequests];
  return [...assignmentsOf(variables), FAULTLINE, ...words.map(quoted)].join(" ");
}
