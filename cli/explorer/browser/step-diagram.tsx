/**
 * A small SVG diagram of a step, with a dot for each role and a line from the sender to the
 * receivers.
 */
import type { JSX } from "preact";
import type { ShownRole, ShownStep } from "../model.ts";

const columnWidth = 22;

interface StepDiagramProps {
  readonly step: ShownStep;
  readonly roles: readonly ShownRole[];
}

export function StepDiagram({ step: { kind, from, to }, roles }: StepDiagramProps): JSX.Element {
  const x = (role: string): number =>
    roles.findIndex(({ name }) => name === role) * columnWidth + columnWidth / 2;
  const isMessage = kind === "message" || kind === "abort";
  const ends = isMessage ? [...from, ...to].map(x) : [];
  return (
    <svg class="step-diagram" width={roles.length * columnWidth} height="24" aria-hidden="true">
      {ends.length > 0 && <line x1={Math.min(...ends)} x2={Math.max(...ends)} y1="12" y2="12" />}
      {roles.map(({ name, isFamily }, at) => {
        const isFrom = from.includes(name);
        const isTo = isMessage && to.includes(name);
        const look = isFrom ? "from" : isTo ? "to" : "idle";
        return (
          <g class={`${look} role-${at % 6}`}>
            {isFamily && isFrom && <circle cx={x(name) + 3} cy="10" r="5" class="behind" />}
            <circle cx={x(name)} cy="12" r={isFrom ? 5 : isTo ? 4 : 2} />
          </g>
        );
      })}
    </svg>
  );
}
