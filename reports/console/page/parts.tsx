/** Small components that the web console's panels share: a state badge, a legend and the frame. */
import type { ComponentChild, ComponentChildren } from "preact";
import type { State } from "../view.ts";

export function Badge({ label, colour }: State): ComponentChild {
  return (
    <span class="badge" style={{ color: colour }}>
      {label}
    </span>
  );
}

export function Legend({ entries }: { entries: readonly State[] }): ComponentChild {
  return (
    <ul class="legend">
      {entries.map(({ label, colour }) => (
        <li key={label}>
          <i style={{ background: colour }} />
          {label}
        </li>
      ))}
    </ul>
  );
}

export function Panel(props: {
  title: string;
  tools?: ComponentChild;
  children: ComponentChildren;
}): ComponentChild {
  return (
    <section aria-label={props.title}>
      <div class="bar">
        <h2>{props.title}</h2>
        {props.tools}
      </div>
      {props.children}
    </section>
  );
}
