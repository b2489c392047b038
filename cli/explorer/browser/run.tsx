/** Runs, moment by moment: who does what, who waits, and for whom. */
import { useMemo } from "preact/hooks";
import type { ComponentChildren, JSX } from "preact";
import type { Lane, ShownRun, ShownRole } from "../model.ts";
import { Whereabouts, momentOfParting, whyItWaits } from "./status.ts";
import type { Status } from "./status.ts";
import { Timeline } from "./timeline.tsx";

interface RunsProps {
  /** One, or two side by side; the slider tells of the last. */
  readonly runs: readonly ShownRun[];
  readonly now: number;
  readonly last: number;
  readonly go: (moment: number) => void;
  readonly roles: readonly ShownRole[];
  /** Another run is on its way. */
  readonly busy: boolean;
  readonly children: ComponentChildren;
}

export function Runs({ runs, now, last, go, roles, busy, children }: RunsProps): JSX.Element {
  const run = runs.at(-1);
  const moment = run?.moments[Math.min(now, run.moments.length - 1)];
  const who = run?.lanes[moment?.lane ?? 0]?.device ?? "";
  const sentence = `${who} ${moment?.text ?? ""}`;
  return (
    <section class="run" aria-labelledby="run">
      <h2 id="run">
        {runs.length > 1 ? "Two runs" : "A run"}
        <small>{busy ? "Another is on its way …" : "Go through it with ← and →"}</small>
      </h2>
      <div class="time">
        <Step name="One moment back" sign="‹" isOff={now === 0} onClick={() => go(now - 1)} />
        <input
          type="range"
          aria-label="Time"
          min="0"
          max={last}
          value={now}
          aria-valuetext={sentence}
          onInput={(event) => go(Number(event.currentTarget.value))}
        />
        <Step name="One moment on" sign="›" isOff={now === last} onClick={() => go(now + 1)} />
      </div>
      <p class="moment" aria-live="polite">
        <span class="epoch">{moment?.epoch === undefined ? "" : `epoch ${moment.epoch}`}</span>{" "}
        <b>{sentence}</b> {moment?.more}
      </p>
      <Difference runs={runs} go={go} />
      <div class="panes">
        {runs.map((each) => (
          <Pane run={each} now={now} go={go} roles={roles} />
        ))}
      </div>
      {children}
    </section>
  );
}

interface StepProps {
  readonly name: string;
  readonly sign: string;
  readonly isOff: boolean;
  readonly onClick: () => void;
}

function Step({ name, sign, isOff, onClick }: StepProps): JSX.Element {
  return (
    <button type="button" aria-label={name} disabled={isOff} onClick={onClick}>
      {sign}
    </button>
  );
}

function Difference({
  runs: [one, other],
  go,
}: Pick<RunsProps, "runs" | "go">): JSX.Element | null {
  const at = useMemo(() => one && other && momentOfParting(one, other), [one, other]);
  if (other === undefined) return null;
  if (at === undefined) return <p>They are the same.</p>;
  return (
    <p>
      They differ first in{" "}
      <button type="button" class="link" onClick={() => go(at)}>
        moment {at + 1}
      </button>
      .
    </p>
  );
}

interface PaneProps {
  readonly run: ShownRun;
  readonly now: number;
  readonly go: (moment: number) => void;
  readonly roles: readonly ShownRole[];
}

function Pane({ run, now: wanted, go, roles }: PaneProps): JSX.Element {
  const standing = useMemo(() => new Whereabouts(run), [run]);
  const now = Math.min(wanted, run.moments.length - 1);
  const status = standing.at(now);
  const colours = run.lanes.map(({ role }) => roles.findIndex(({ name }) => name === role) % 6);
  return (
    <div class="pane">
      <p class="quiet">{run.title}</p>
      {run.broken.map((what) => (
        <p class="wrong">{what}.</p>
      ))}
      <div class="scroll" style={{ "--lanes": run.lanes.length }}>
        <ul class="lanes">
          {run.lanes.map((lane, at) => (
            <LaneCard
              lane={lane}
              colour={colours[at] ?? 0}
              status={status[at] ?? {}}
              isNow={run.moments[now]?.lane === at}
            />
          ))}
        </ul>
        <Timeline run={run} now={now} go={go} colours={colours} />
      </div>
    </div>
  );
}

interface LaneCardProps {
  readonly lane: Lane;
  readonly colour: number;
  readonly status: Status;
  readonly isNow: boolean;
}

function LaneCard({ lane, colour, status, isNow }: LaneCardProps): JSX.Element {
  const { last, wait } = status;
  const does = wait === undefined ? (last?.text ?? "has done nothing yet") : whyItWaits(wait);
  return (
    <li class={`role-${colour} ${isNow ? "now" : ""}`}>
      <b>{lane.device}</b> {lane.role !== lane.device && <small>{lane.role}</small>}
      <p>{does}</p>
    </li>
  );
}
