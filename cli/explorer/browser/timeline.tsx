/**
 * The sequence diagram of a run, with one vertical line per lane (a device in one role) and one row
 * per moment (an action). Only the visible rows are rendered.
 */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { JSX } from "preact";
import { timeText } from "../model.ts";
import type { Moment, ShownRun } from "../model.ts";
import { waitInWords } from "./status.ts";

const ROW_HEIGHT = 26;
/** The number of extra rows rendered above and below the visible ones. */
const overscan = 6;

interface TimelineProps {
  readonly run: ShownRun;
  /** The index of the selected moment, a row of the sequence diagram. */
  readonly now: number;
  /** Selects the moment with this index. */
  readonly go: (moment: number) => void;
  /** The number of each lane's role colour. */
  readonly colours: readonly number[];
}

export function Timeline({ run, now, go, colours }: TimelineProps): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const { first, last, width } = useVisibleRows(frame, now, run);
  const { lanes, moments } = run;
  const margin = 34;
  const x = (lane: number): number => margin + ((lane + 0.5) * (width - margin)) / lanes.length;
  const y = (moment: number): number => (moment - first) * ROW_HEIGHT + ROW_HEIGHT / 2;
  const isRendered = (from: number, to: number): boolean => from <= last && to >= first;
  const waits = run.waits.filter(({ from, to = Infinity }) => isRendered(from, to));
  const arrows = run.arrows.filter(({ from, to }) => isRendered(from, from) || isRendered(to, to));
  const seen = moments.slice(first, last + 1).map((moment, at) => ({ moment, at: first + at }));
  return (
    <div class="timeline" ref={frame} tabIndex={-1}>
      <div
        style={{
          height: `${(moments.length + 2) * ROW_HEIGHT}px`,
          minHeight: "100%",
          overflow: "clip",
        }}
      >
        <svg
          width={width}
          height={(last - first + 1) * ROW_HEIGHT}
          style={{ transform: `translateY(${first * ROW_HEIGHT}px)` }}
          aria-hidden="true"
          onClick={({ clientY, currentTarget }) =>
            go(
              first +
                Math.floor((clientY - currentTarget.getBoundingClientRect().top) / ROW_HEIGHT),
            )
          }
        >
          {moments[now]?.evidence?.map((at) => (
            <rect class="evidence" width={width} y={y(at) - ROW_HEIGHT / 2} height={ROW_HEIGHT} />
          ))}
          <rect class="now" x="0" width={width} y={y(now) - ROW_HEIGHT / 2} height={ROW_HEIGHT} />
          {lanes.map((_, lane) => (
            <line class="life" x1={x(lane)} x2={x(lane)} y1="0" y2="100%" />
          ))}
          {waits.map((wait) => {
            const to = wait.to ?? Infinity;
            const look = `wait role-${colours[wait.lane]} ${wait.from <= now && now < to ? "on" : ""}`;
            const from = y(Math.max(wait.from, first - 1)) + 8;
            const end = y(Math.min(to, last + 1)) - 8;
            return end <= from ? null : (
              <line class={look} x1={x(wait.lane)} x2={x(wait.lane)} y1={from} y2={end}>
                <title>{waitInWords(wait)}</title>
              </line>
            );
          })}
          {arrows.map(({ from, to }) => {
            const a = moments[from]?.lane ?? 0;
            const b = moments[to]?.lane ?? 0;
            const look = `arrow role-${colours[a]} ${to === now || from === now ? "on" : ""}`;
            return a === b ? null : <path class={look} d={arrowPath(x(a), y(from), x(b), y(to))} />;
          })}
          {seen.map(({ moment, at }) => (
            <g
              class={`moment ${moment.kind} role-${colours[moment.lane]} ${at > now ? "later" : ""}`}
              transform={`translate(0 ${y(at)})`}
            >
              <Row
                moment={moment}
                time={changedTimeLabel(run, at)}
                x={x(moment.lane)}
                width={width}
              />
            </g>
          ))}
        </svg>
      </div>
    </div>
  );
}

/** Returns a moment's time label, or `undefined` if the previous moment has the same time. */
function changedTimeLabel(run: ShownRun, at: number): string | undefined {
  const epoch = run.moments[at]?.epoch;
  return epoch === undefined || epoch === run.moments[at - 1]?.epoch
    ? undefined
    : timeText(run, epoch);
}

interface RowProps {
  readonly moment: Moment;
  readonly time: string | undefined;
  readonly x: number;
  readonly width: number;
}

function Row({ moment: { kind, text }, time, x, width }: RowProps): JSX.Element {
  const isNearRightEdge = x > width * 0.6;
  return (
    <>
      {time !== undefined && (
        <>
          <line class="tick" x2={width} y1={-ROW_HEIGHT / 2} y2={-ROW_HEIGHT / 2} />
          <text class="epoch" x="4" y="2">
            +{time}
          </text>
        </>
      )}
      <Mark kind={kind} x={x} y={0} />
      <text
        x={x + (isNearRightEdge ? -11 : 11)}
        y="4"
        text-anchor={isNearRightEdge ? "end" : "start"}
      >
        {text}
      </text>
    </>
  );
}

/** Returns the SVG path of an arrow that stops just short of its target mark. */
function arrowPath(x1: number, y1: number, x2: number, y2: number): string {
  const angle = Math.atan2(y2 - y1, x2 - x1);
  const back = (by: number, turn = 0): string =>
    `${x2 - by * Math.cos(angle + turn)} ${y2 - by * Math.sin(angle + turn)}`;
  return `M${x1} ${y1}L${back(7)}M${back(14, 0.25)}L${back(7)}L${back(14, -0.25)}`;
}

export function Legend(): JSX.Element {
  const signs = {
    sends: <Mark kind="wrote" x={10} y={8} />,
    "receives or computes": (
      <g class="heard">
        <Mark kind="heard" x={10} y={8} />
      </g>
    ),
    "was seen by": <path class="arrow on" d={arrowPath(0, 8, 24, 8)} />,
    waits: <line class="wait on" x1="12" x2="12" y2="16" />,
  };
  return (
    <p class="legend">
      {Object.entries(signs).map(([name, sign]) => (
        <span aria-hidden="true">
          <svg width="20" height="16">
            {sign}
          </svg>
          {name}
        </span>
      ))}
      <span>times count from the start</span>
    </p>
  );
}

/**
 * Draws a moment's marker: a filled circle for a send, a hollow one for a receive or local action,
 * a tick for completion and a cross for a failure.
 */
function Mark({
  kind,
  x,
  y,
}: {
  readonly kind: Moment["kind"];
  readonly x: number;
  readonly y: number;
}) {
  if (kind === "returned") return <path d={`M${x - 6} ${y}l4 5l8 -10`} />;
  const isWrong = kind === "fault" || kind === "blamed" || kind === "aborted";
  if (isWrong) return <path d={`M${x - 5} ${y - 5}l10 10m0 -10l-10 10`} />;
  return <circle cx={x} cy={y} r={kind === "wrote" ? 6 : 4} />;
}

/** Tracks the range of rows to render, and scrolls to keep moment `now` in view. */
function useVisibleRows(
  frame: { readonly current: HTMLDivElement | null },
  now: number,
  run: ShownRun,
) {
  const [{ top, height, width }, measure] = useState({ top: 0, height: 600, width: 600 });
  useLayoutEffect(() => {
    const element = frame.current;
    if (element === null) return undefined;
    const look = (): void =>
      measure({ top: element.scrollTop, height: element.clientHeight, width: element.clientWidth });
    const observer = new ResizeObserver(look);
    observer.observe(element);
    element.addEventListener("scroll", look, { passive: true });
    return () => observer.disconnect();
  }, []);
  // Scroll to a fixed offset, so that two runs side by side show the same moment at the same
  // height.
  useLayoutEffect(() => {
    const element = frame.current;
    if (element === null) return;
    element.scrollTop = now * ROW_HEIGHT - element.clientHeight * 0.4;
    measure((before) => ({ ...before, top: element.scrollTop }));
    // If the lanes overflow horizontally, centre the lane that acts.
    const middle = ((run.moments[now]?.lane ?? 0) + 0.5) / run.lanes.length;
    const outer = element.parentElement;
    if (outer !== null) outer.scrollLeft = middle * outer.scrollWidth - outer.clientWidth / 2;
  }, [now, height, run]);
  const first = Math.max(Math.floor(top / ROW_HEIGHT) - overscan, 0);
  return { first, last: Math.ceil((top + height) / ROW_HEIGHT) + overscan, width };
}
