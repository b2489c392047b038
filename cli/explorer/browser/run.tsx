/**
 * The explorer's run pane: a time slider over the run's *moments* (single actions), and a *lane*
 * for each participant that shows what it does or waits for at the selected one.
 */
import { useMemo } from "preact/hooks";
import type { ComponentChildren, JSX } from "preact";
import { nameOf, timeText } from "../model.ts";
import type { Lane, ShownRun, ShownRole } from "../model.ts";
import {
  StatusIndex,
  momentInWords,
  firstDifference,
  outcomeInWords,
  waitInWords,
} from "./status.ts";
import type { Status } from "./status.ts";
import { Legend, Timeline } from "./timeline.tsx";

interface RunsProps {
  /** One run, or two to compare side by side. */
  readonly runs: readonly ShownRun[];
  /** The index of the selected moment. */
  readonly now: number;
  /** The index of the last moment of the longer run. */
  readonly last: number;
  /** Selects the moment with this index. */
  readonly go: (moment: number) => void;
  readonly roles: readonly ShownRole[];
  /** A status label, such as "Live" or "Simulating …". Empty if there is nothing to report. */
  readonly state: string;
  readonly children: ComponentChildren;
}

export function Runs({ runs, now, last, go, roles, state, children }: RunsProps): JSX.Element {
  const sentence = runs.map((run) => momentInWords(run, now)).join("; ");
  return (
    <section class="run" aria-labelledby="run">
      <h2 id="run">
        {runs.length > 1 ? "Two runs" : "A run"} <small>Step through it with ← and →</small>{" "}
        <span role="status">{state}</span>
      </h2>
      <div class="time">
        <Step name="Previous step" sign="‹" isOff={now === 0} onClick={() => go(now - 1)} />
        <input
          type="range"
          aria-label="Time"
          min="0"
          max={last}
          value={now}
          aria-valuetext={sentence}
          onInput={(event) => go(Number(event.currentTarget.value))}
        />
        <Step name="Next step" sign="›" isOff={now === last} onClick={() => go(now + 1)} />
        <span class="epoch count">
          {now + 1} / {last + 1}
        </span>
      </div>
      <Difference runs={runs} go={go} />
      <div class="panes">
        {runs.map((each) => (
          <Pane run={each} now={now} go={go} roles={roles} />
        ))}
      </div>
      <Legend />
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
    <button type="button" aria-label={name} aria-disabled={isOff} onClick={onClick}>
      {sign}
    </button>
  );
}

/**
 * Links to the first moment at which two compared runs differ. Renders nothing for a single run.
 */
function Difference({
  runs: [one, other],
  go,
}: Pick<RunsProps, "runs" | "go">): JSX.Element | null {
  const at = useMemo(() => one && other && firstDifference(one, other), [one, other]);
  if (one === undefined || other === undefined) return null;
  if (at === undefined) return <p>They are the same.</p>;
  const before = momentInWords(one, at);
  const after = momentInWords(other, at);
  return (
    <p>
      They differ first in{" "}
      <Link to={at} go={go}>
        moment {at + 1}
      </Link>
      :{" "}
      {before === after
        ? `${before}, at another time or with other content`
        : `in the first run ${before}, in the second ${after}`}
      .
    </p>
  );
}

function Link({
  to,
  go,
  children,
}: Pick<RunsProps, "go" | "children"> & { readonly to: number }): JSX.Element {
  return (
    <button type="button" class="link" onClick={() => go(to)}>
      {children}
    </button>
  );
}

/** Describes the selected moment, with its time, details and links to any evidence. */
function Caption({ run, now, go }: Omit<PaneProps, "roles">): JSX.Element {
  const { epoch, more, slot, evidence = [] } = run.moments[now] ?? {};
  return (
    <p class="moment" aria-live="polite" aria-atomic="true">
      {epoch !== undefined && <span class="epoch">+{timeText(run, epoch)} </span>}
      <b>{momentInWords(run, now)}</b>
      {slot !== undefined && slot.turn > 0 && ` in iteration ${slot.turn + 1}`}{" "}
      <small>{more}</small>
      {evidence.map((at) => (
        <>
          {" "}
          <Link to={at} go={go}>
            Evidence: {momentInWords(run, at)}
          </Link>
        </>
      ))}
    </p>
  );
}

/** Shows a run's title, status, outcome and violated properties. */
function Summary({ run, go }: Pick<PaneProps, "run" | "go">): JSX.Element {
  const [outcome, blame] = useMemo(
    () =>
      [outcomeInWords(run), run.moments.findLastIndex(({ kind }) => kind === "blamed")] as const,
    [run],
  );
  return (
    <div class="summary" aria-live="polite">
      <p class="quiet">{run.title}</p>
      {run.status !== undefined && (
        <p>
          <b>{run.status}.</b>
        </p>
      )}
      {run.moments[0]?.epoch !== undefined && (
        <p>
          <Link to={run.moments.length - 1} go={go}>
            After {timeText(run, run.moments.at(-1)?.epoch ?? 0)}
          </Link>
          : {outcome}.{" "}
          {blame >= 0 && (
            <Link to={blame} go={go}>
              {momentInWords(run, blame)}
            </Link>
          )}
        </p>
      )}
      {run.broken.map((what) => (
        <p class="wrong">{what}.</p>
      ))}
    </div>
  );
}

interface PaneProps {
  readonly run: ShownRun;
  readonly now: number;
  readonly go: (moment: number) => void;
  readonly roles: readonly ShownRole[];
}

function Pane({ run, now: wanted, go, roles }: PaneProps): JSX.Element {
  const statusIndex = useMemo(() => new StatusIndex(run), [run]);
  const now = Math.min(wanted, run.moments.length - 1);
  const status = statusIndex.at(now);
  const colours = run.lanes.map(({ role }) => roles.findIndex(({ name }) => name === role) % 6);
  return (
    <div class="pane">
      <Summary run={run} go={go} />
      <Caption run={run} now={now} go={go} />
      <div class="scroll" style={{ "--lanes": run.lanes.length }}>
        <ul class="lanes" aria-label="What each participant does now">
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
  const does = wait === undefined ? (last?.text ?? "has done nothing yet") : waitInWords(wait);
  const name = nameOf(lane);
  const nameShowsRole = [name, name.replace(/[ -]\d+$/, "")].includes(lane.role);
  const notes = [
    nameShowsRole ? [] : `as ${lane.role}`,
    lane.isOnServer === true ? "on the server" : [],
  ];
  return (
    <li class={`role-${colour} ${isNow ? "now" : ""}`}>
      <b>{name}</b> <small>{notes.flat().join(", ")}</small>
      <p>{does}</p>
    </li>
  );
}
