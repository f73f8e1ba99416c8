/**
 * The web console's action buttons, the dialog that confirms a destructive action, and the message
 * that reports the outcome. `Buttons` must be inside an `ActionScope`, which sends the requests.
 */
import { type ComponentChild, type ComponentChildren, createContext } from "preact";
import { useContext, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Action, Outcome, PageMessage } from "../view.ts";

const SUCCESS_SHOWN_MS = 3_000;

/** Performs an action. Null while the page is disconnected. */
export const Perform = createContext<((action: Action) => void) | null>(null);

export function Buttons({ actions }: { actions: readonly Action[] }): ComponentChild {
  const perform = useContext(Perform);
  if (actions.length === 0) return null;
  // Keys by position and aria-disabled keep the keyboard focus when "Kill" turns into "Start".
  // The second click of a double click would therefore hit the opposite action, and is ignored.
  return (
    <div class="buttons">
      {actions.map((action, position) => (
        <button
          key={position}
          type="button"
          class={action.request?.op === "heal" ? "heals" : ""}
          aria-label={action.title}
          aria-disabled={perform === null || action.request === null}
          onClick={({ detail }) => detail < 2 && action.request !== null && perform?.(action)}
        >
          {action.label}
        </button>
      ))}
    </div>
  );
}

export function ActionScope(props: {
  send: (message: PageMessage) => void;
  outcome: Outcome | undefined;
  isLive: boolean;
  children: ComponentChildren;
}): ComponentChild {
  const { send, outcome, isLive, children } = props;
  const [question, setQuestion] = useState<Action | null>(null);
  const [toast, setToast] = useState<{ text: string; tone: string } | null>(null);
  useLayoutEffect(() => {
    if (outcome === undefined) return;
    const { title, error } = outcome;
    setToast({ text: `${title}: ${error ?? "OK"}`, tone: error === null ? "pass" : "fail" });
  }, [outcome]);
  useLayoutEffect(() => {
    const timer = setTimeout(() => toast?.tone === "pass" && setToast(null), SUCCESS_SHOWN_MS);
    return () => clearTimeout(timer);
  }, [toast]);
  useLayoutEffect(() => {
    setQuestion(null);
    setToast(null);
  }, [isLive]);

  function run({ title, request }: Action): void {
    if (request === null) return;
    setToast({ text: `${title}…`, tone: "muted" });
    send({ title, request });
  }
  const perform = (action: Action): void => (action.warning ? setQuestion(action) : run(action));
  return (
    <Perform.Provider value={isLive ? perform : null}>
      {children}
      {question && <Confirm action={question} onConfirm={run} onClose={() => setQuestion(null)} />}
      <div class="toast" role="status">
        {toast && (
          <p class={`callout bar ${toast.tone}`}>
            {toast.text}
            <button type="button" aria-label="Dismiss" onClick={() => setToast(null)}>
              ×
            </button>
          </p>
        )}
      </div>
    </Perform.Provider>
  );
}

function Confirm(props: {
  action: Action;
  onConfirm: (action: Action) => void;
  onClose: () => void;
}): ComponentChild {
  const { action, onConfirm, onClose } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  // The close event comes a frame later, when the next question may already be open.
  const answer = (isConfirmed: boolean): void => {
    dialog.current?.close();
    onClose();
    if (isConfirmed) onConfirm(action);
  };
  return (
    <dialog ref={dialog} aria-labelledby="question" onCancel={() => answer(false)}>
      <h2 id="question">{action.title}?</h2>
      <p>{action.warning}</p>
      <div class="buttons">
        <button type="button" onClick={() => answer(false)}>
          Cancel
        </button>
        <button type="button" class="danger" onClick={() => answer(true)}>
          {action.label}
        </button>
      </div>
    </dialog>
  );
}
