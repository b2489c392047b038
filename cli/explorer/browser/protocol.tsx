/**
 * The explorer's protocol pane: lists the choreography's steps, and marks the step that each device
 * has reached.
 */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { JSX } from "preact";
import type { Explored, Finding, Lane, Moment, ShownRole, ShownStep } from "../model.ts";
import { flatSteps, stepAt, withCalledSteps } from "../model.ts";
import { Details } from "./details.tsx";
import type { Status } from "./status.ts";
import { StepDiagram } from "./step-diagram.tsx";

interface ProtocolProps {
  /** The choreography to display. */
  readonly shown: Explored;
  /** The run's participants: one lane for each device in each of its roles. */
  readonly lanes: readonly Lane[];
  /** For each lane, its last action and current wait at the selected moment. */
  readonly status: readonly Status[];
  /** The action that is selected in the run. */
  readonly now: Moment | undefined;
}

/** The state and callbacks that every rendered step shares. */
interface StepContext {
  readonly roles: readonly ShownRole[];
  /** The role whose part the user has chosen to see. Steps without it are faded. */
  readonly role: string | undefined;
  /** The device markers to draw at each step, by label. */
  readonly here: ReadonlyMap<string, readonly DeviceMarker[]>;
  /** The label of the step that the run's selected action belongs to. */
  readonly now: string | undefined;
  /** The step that the user has clicked, whose details stay on screen. */
  readonly chosen: ShownStep | undefined;
  readonly choose: (step: ShownStep | undefined) => void;
  /**
   * Sets the step under the pointer or focus, whose details temporarily replace those of `chosen`.
   */
  readonly point: (step: ShownStep | undefined) => void;
}

/**
 * A marker for one device at the step that it has reached. `role` is the index that selects its
 * colour.
 */
interface DeviceMarker {
  readonly device: string;
  readonly role: number;
  readonly isWaiting: boolean;
}

export function Protocol({ shown, lanes, status, now }: ProtocolProps): JSX.Element {
  const { roles, steps } = shown;
  const [role, setRole] = useState<string>();
  const [chosen, choose] = useState<ShownStep>();
  const [pointed, point] = useState<ShownStep>();
  const all = withCalledSteps(steps);
  const here = markersByStep(lanes, status, roles, all);
  const current = now && stepAt(all, now.step);
  const list = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    // Scroll only if the list has its own scrollbar. On a phone, scrolling the page would move the
    // slider away from the user's finger.
    const frame = list.current?.querySelector("ol");
    if (frame && frame.scrollHeight > frame.clientHeight)
      frame.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest" });
  }, [current]);
  const scene = { roles, role, here, now: current?.label, chosen, choose, point };
  return (
    <section class="protocol" ref={list} aria-labelledby="protocol">
      <h2 id="protocol">
        The protocol <small>Pick a role to see its part</small>
      </h2>
      <div class="roles" role="group" aria-label="What a role sees">
        <RoleButton
          name="Everything"
          isOn={role === undefined}
          onClick={() => setRole(undefined)}
        />
        {roles.map(({ name, isFamily }, at) => (
          <RoleButton
            name={isFamily ? `each ${name}` : name}
            colour={at}
            isOn={role === name}
            onClick={() => setRole(role === name ? undefined : name)}
          />
        ))}
      </div>
      {shown.findings.map((finding) => (
        <FindingMessage finding={finding} />
      ))}
      <StepList steps={steps} scene={scene} />
      <Details step={pointed ?? chosen ?? current ?? steps[0]} />
    </section>
  );
}

interface RoleButtonProps {
  readonly name: string;
  readonly isOn: boolean;
  readonly colour?: number;
  readonly onClick: () => void;
}

function RoleButton({ name, isOn, colour, onClick }: RoleButtonProps): JSX.Element {
  return (
    <button type="button" aria-pressed={isOn} onClick={onClick}>
      {colour !== undefined && <i class={`dot role-${colour % 6}`} />}
      {name}
    </button>
  );
}

interface StepsProps {
  readonly steps: readonly ShownStep[];
  readonly scene: StepContext;
}

function StepList({ steps, scene }: StepsProps): JSX.Element {
  return (
    <ol>
      {steps.map((step) => (
        <Step step={step} scene={scene} />
      ))}
    </ol>
  );
}

function Step({
  step,
  scene,
}: {
  readonly step: ShownStep;
  readonly scene: StepContext;
}): JSX.Element {
  const { role, roles, here, now, chosen, choose, point } = scene;
  const isFaded = role !== undefined && !isPartOf(step, role);
  const classNames = [
    "step",
    isFaded && "faded",
    now === step.label && "now",
    step.findings.length > 0 && "wrong",
  ];
  const says = (role === undefined ? undefined : step.does[role]) ?? step.says;
  return (
    <li>
      <button
        type="button"
        class={classNames.filter(Boolean).join(" ")}
        aria-current={now === step.label ? "step" : undefined}
        aria-pressed={chosen === step}
        onClick={() => choose(chosen === step ? undefined : step)}
        aria-describedby="details"
        onFocus={() => point(step)}
        onBlur={() => point(undefined)}
        onPointerEnter={() => point(step)}
        onPointerLeave={() => point(undefined)}
      >
        <StepDiagram step={step} roles={roles} />
        <span class="what">
          <b>{step.label}</b> {sentence(says)}
          {isFaded && <small>No part for {role}.</small>}
          {step.about !== "" && <small>{step.about}</small>}
          {step.findings.map((finding) => (
            <FindingMessage finding={finding} />
          ))}
        </span>
        <span class="tokens" aria-hidden="true">
          {here.get(step.label)?.map(({ device, role: colour, isWaiting }) => (
            <i class={`token role-${colour % 6} ${isWaiting ? "waiting" : ""}`}>{device}</i>
          ))}
        </span>
      </button>
      {step.parts.map((part) => (
        <div class={`part ${step.kind} ${part.wrong.length > 0 ? "marked" : ""}`}>
          {step.parts.length > 1 && (
            <h3>
              {step.kind === "choice" ? "Branch" : "Block"} {part.label}
            </h3>
          )}
          {part.wrong.map((what) => (
            <em>{sentence(what)}</em>
          ))}
          <StepList steps={part.steps} scene={scene} />
        </div>
      ))}
      {step.called !== undefined && step.called.steps.length > 0 && (
        <div class="part">
          <StepList steps={step.called.steps} scene={scene} />
        </div>
      )}
    </li>
  );
}

function FindingMessage({
  finding: { code, what, todo },
}: {
  readonly finding: Finding;
}): JSX.Element {
  return (
    <em>
      {sentence(what)} {todo}. ({code})
    </em>
  );
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

/** Returns true if the role acts in this step or in a step nested inside it. */
function isPartOf(step: ShownStep, role: string): boolean {
  const isSenderOrReceiver =
    Object.keys(step.does).length === 0 && [...step.from, ...step.to].includes(role);
  return (
    isSenderOrReceiver ||
    role in step.does ||
    flatSteps(step.parts.flatMap(({ steps }) => steps)).some((each) => role in each.does)
  );
}

/**
 * Places a marker for each lane (a device in one role) at the step that it waits at or last took,
 * keyed by the step's label.
 */
function markersByStep(
  lanes: readonly Lane[],
  status: readonly Status[],
  roles: readonly ShownRole[],
  steps: readonly ShownStep[],
): ReadonlyMap<string, readonly DeviceMarker[]> {
  const markers = new Map<string, DeviceMarker[]>();
  lanes.forEach(({ device, role, name: shown = device }, lane) => {
    const { last, wait } = status[lane] ?? {};
    const label = stepAt(steps, wait?.at ?? last?.step ?? "")?.label;
    if (label === undefined) return;
    const colour = roles.findIndex(({ name }) => name === role);
    const marker = { device: shown, role: colour, isWaiting: wait !== undefined };
    markers.set(label, [...(markers.get(label) ?? []), marker]);
  });
  return markers;
}
