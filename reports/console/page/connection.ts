/**
 * The browser's WebSocket to the web console's server. `connect` reconnects by itself, and treats a
 * silent server as gone.
 */
import { type PageMessage, PROTOCOL, type ServerMessage, UNAUTHORIZED } from "../view.ts";

export type Phase = "connecting" | "live" | "disconnected" | "stopped" | "unauthorized";
export type Update = ServerMessage & { readonly phase: Phase };

const RETRY_MS = 1_000;
/** The server sends the chart several times a second. */
const SILENCE_MS = 3_000;

/** Moves the token out of the address bar, where a screenshot would show it. */
function takeToken(): string {
  const [, given] = /^#token=(\w+)/.exec(location.hash) ?? [];
  if (given !== undefined) {
    sessionStorage.setItem("token", given);
    history.replaceState(null, "", location.pathname);
  }
  return sessionStorage.getItem("token") ?? "none";
}

/** Returns a function that sends a message. Nothing is queued while disconnected. */
export function connect(onUpdate: (update: Update) => void): (message: PageMessage) => void {
  let socket: WebSocket | undefined;
  let timer = 0;
  let watching: PageMessage | undefined;
  let hasStopped = false;

  function schedule(act: () => void, afterMs: number): void {
    clearTimeout(timer);
    timer = window.setTimeout(act, afterMs);
  }

  function drop(phase: Phase = hasStopped ? "stopped" : "disconnected"): void {
    if (socket !== undefined) socket.onclose = null;
    socket?.close();
    clearTimeout(timer);
    onUpdate({ phase });
    if (phase === "disconnected" || phase === "stopped") schedule(open, RETRY_MS);
  }

  function send(message: PageMessage): void {
    if ("watch" in message) watching = message;
    if (socket?.readyState === WebSocket.OPEN) socket.send(JSON.stringify(message));
  }

  function open(): void {
    socket = new WebSocket(`ws://${location.host}/`, [PROTOCOL, takeToken()]);
    schedule(drop, SILENCE_MS);
    socket.onopen = () => watching !== undefined && send(watching);
    socket.onclose = ({ code }) => drop(code === UNAUTHORIZED ? "unauthorized" : undefined);
    socket.onmessage = ({ data }: MessageEvent<string>) => {
      const message = JSON.parse(data) as ServerMessage;
      hasStopped = message.hasStopped === true;
      onUpdate({ ...message, phase: hasStopped ? "stopped" : "live" });
      if (hasStopped) drop();
      else schedule(drop, SILENCE_MS);
    };
  }

  // Pasting a link that differs only in its token does not reload the page.
  addEventListener("hashchange", () => {
    drop("connecting");
    open();
  });
  open();
  return send;
}
