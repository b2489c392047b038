/** Lines of time, one a lane, from top to bottom. Only what can be seen is drawn. */
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { JSX } from "preact";
import type { Moment, ShownRun } from "../model.ts";

const row = 26;
/** Rows drawn above and below what is seen. */
const spare = 6;

interface TimelineProps {
  readonly run: ShownRun;
  readonly now: number;
  readonly go: (moment: number) => void;
  readonly colours: readonly number[];
}

export function Timeline({ run, now, go, colours }: TimelineProps): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const { first, last, width } = useWindow(frame, now);
  const { lanes, moments } = run;
  const margin = 34;
  const x = (lane: number): number => margin + ((lane + 0.5) * (width - margin)) / lanes.length;
  const y = (moment: number): number => (moment - first) * row + row / 2;
  const isSeen = (from: number, to: number): boolean => from <= last && to >= first;
  const waits = run.waits.filter(({ from, to = moments.length }) => isSeen(from, to));
  const arrows = run.arrows.filter(({ from, to }) => isSeen(from, to));
  const seen = moments.slice(first, last + 1).map((moment, at) => ({ moment, at: first + at }));
  return (
    <div class="timeline" ref={frame}>
      <div style={{ height: moments.length * row }}>
        <svg
          width={width}
          height={(last - first + 1) * row}
          style={{ transform: `translateY(${first * row}px)` }}
          aria-hidden="true"
        >
          <rect class="now" x="0" width={width} y={y(now) - row / 2} height={row} />
          {lanes.map((_, lane) => (
            <line class="life" x1={x(lane)} x2={x(lane)} y1="0" y2="100%" />
          ))}
          {waits.map((wait) => {
            const to = wait.to ?? moments.length;
            const look = `wait role-${colours[wait.lane]} ${wait.from <= now && now < to ? "on" : ""}`;
            const from = y(Math.max(wait.from, first - 1)) + 8;
            const end = y(Math.min(to, last + 1)) - 8;
            return end <= from ? null : (
              <line class={look} x1={x(wait.lane)} x2={x(wait.lane)} y1={from} y2={end}>
                <title>{`missing: ${wait.missing.join(", ")}`}</title>
              </line>
            );
          })}
          {arrows.map(({ from, to }) => {
            const [a, b] = [moments[from]?.lane ?? 0, moments[to]?.lane ?? 0];
            const look = `arrow role-${colours[a]} ${to === now || from === now ? "on" : ""}`;
            return <line class={look} x1={x(a)} y1={y(from)} x2={x(b)} y2={y(to)} />;
          })}
          {seen.map(({ moment, at }) => {
            const isRight = moment.lane >= lanes.length / 2 && lanes.length > 1;
            const isNew = moments[at - 1]?.epoch !== moment.epoch;
            return (
              <g
                class={`moment ${moment.kind.replace(" ", "-")} role-${colours[moment.lane]} ${at > now ? "later" : ""}`}
                onClick={() => go(at)}
              >
                <rect x="0" width={width} y={y(at) - row / 2} height={row} />
                {isNew && (
                  <text class="epoch" x="4" y={y(at) + 4}>
                    {moment.epoch}
                  </text>
                )}
                <Mark kind={moment.kind} x={x(moment.lane)} y={y(at)} />
                <text
                  x={x(moment.lane) + (isRight ? -11 : 11)}
                  y={y(at) + 4}
                  text-anchor={isRight ? "end" : "start"}
                >
                  {moment.text}
                </text>
              </g>
            );
          })}
        </svg>
      </div>
    </div>
  );
}

/** Full for what is said, hollow for what a device hears or does for itself; a cross where something is wrong. */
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
  const isWrong = kind === "fault" || kind === "blamed" || kind === "gave up";
  if (isWrong) return <path d={`M${x - 5} ${y - 5}l10 10m0 -10l-10 10`} />;
  return <circle cx={x} cy={y} r={kind === "wrote" ? 6 : 4} />;
}

/** Which rows are seen. The moment `now` is always among them. */
function useWindow(frame: { readonly current: HTMLDivElement | null }, now: number) {
  const [{ top, height, width }, measure] = useState({ top: 0, height: 600, width: 600 });
  useEffect(() => {
    const element = frame.current;
    if (element === null) return undefined;
    const look = (): void =>
      measure({ top: element.scrollTop, height: element.clientHeight, width: element.clientWidth });
    const observer = new ResizeObserver(look);
    observer.observe(element);
    element.addEventListener("scroll", look, { passive: true });
    return () => observer.disconnect();
  }, []);
  // Of two runs side by side, the same moment is at the same height.
  useLayoutEffect(() => {
    const element = frame.current;
    if (element !== null) element.scrollTop = now * row - element.clientHeight * 0.4;
  }, [now, height]);
  const first = Math.max(Math.floor(top / row) - spare, 0);
  return { first, last: Math.ceil((top + height) / row) + spare, width };
}
