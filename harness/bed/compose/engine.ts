/** Checks that a Docker engine answers, and names the cause if none does. */
import { execa } from "execa";
import { HarnessError } from "../../support/errors.ts";
import { escapeLines } from "../../support/input/escape.ts";

type Env = Readonly<Record<string, string | undefined>>;

/** A local engine may first have to wake its VM. An address that drops packets never answers. */
const WITHIN_MS = { local: 20_000, tcp: 4_000 };

function adviceFor(complaint: string, isTcp: boolean): string {
  if (/permission denied/i.test(complaint))
    return 'Join the socket\'s group, usually with `sudo usermod -aG docker "$USER"`, and log in again. A container needs --group-add.';
  if (isTcp)
    return "Check DOCKER_HOST and the TLS variables with `docker version`. In CI, wait until the Docker service has started.";
  return "Start Docker, and check it with `docker version`. A job in a container needs the engine's socket or DOCKER_HOST.";
}

/**
 * @param otherwise a sentence for the hint, on how to do without Docker
 * @returns what `docker version` printed, and the error to throw if it failed
 */
export async function askEngine(
  env: Env,
  otherwise = "",
): Promise<{ readonly printed: string; readonly failure: HarnessError | null }> {
  const isTcp = env["DOCKER_HOST"]?.startsWith("tcp://") === true;
  const timeout = isTcp ? WITHIN_MS.tcp : WITHIN_MS.local;
  const options = { env, extendEnv: false, reject: false, timeout, killSignal: "SIGKILL" } as const;
  const { failed, timedOut, code, stdout, stderr } = await execa("docker", ["version"], options);
  const printed = `${stdout}\n${stderr}`;
  if (!failed) return { printed, failure: null };
  const failure = (message: string, advice: string): HarnessError =>
    new HarnessError("NO_DOCKER", message, { hint: `${advice} ${otherwise}`.trim() });
  if (code === "ENOENT")
    return { printed, failure: failure("there is no `docker` command", "Install Docker.") };
  const [line = ""] = /^(?!WARNING).+/m.exec(stderr) ?? [];
  const complaint = escapeLines(line).slice(0, 400);
  const cause = timedOut ? ` within ${timeout / 1_000} s` : complaint && `: ${complaint}`;
  const message = `no Docker engine answers${cause}`;
  return { printed, failure: failure(message, adviceFor(complaint, isTcp)) };
}
