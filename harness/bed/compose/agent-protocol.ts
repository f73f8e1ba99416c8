/**
 * Messages between the harness and an agent, as JSON lines over a Unix socket. Under Docker Compose
 * each node's container runs an agent, which starts and signals the node's process for the harness.
 */
import type { Launch } from "../process/supervisor.ts";

export type ToAgent =
  /** Keeps a running process whose command and process file are unchanged, else replaces it. */
  | { readonly kind: "run"; readonly launch: Launch }
  | { readonly kind: "signal"; readonly signal: "SIGKILL" | "SIGSTOP" | "SIGCONT" };

export type FromAgent =
  | { readonly kind: "heartbeat"; readonly isStopped: boolean }
  | { readonly kind: "stdout" | "stderr"; readonly text: string }
  | { readonly kind: "exit"; readonly status: number | null; readonly signal: string | null };

export const HEARTBEAT_MS = 250;
/** The agent passes the container's stdout to its process under this name. */
export const CONTAINER_LOG = "/dev/fd/3";
