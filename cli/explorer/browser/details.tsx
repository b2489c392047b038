/** The explorer's panel with the details of one step. */
import type { JSX } from "preact";
import type { ShownStep } from "../model.ts";

interface DetailsProps {
  readonly step: ShownStep | undefined;
}

export function Details({ step }: DetailsProps): JSX.Element | null {
  if (step === undefined) return null;
  return (
    <aside aria-label={`About ${step.label}`}>
      <h3>{step.label}</h3>
      <dl id="details">
        {step.details.map(({ name, text }) => (
          <div>
            <dt>{name}</dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
    </aside>
  );
}
