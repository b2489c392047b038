/** What everyone computes is the same everywhere: the generator reads the functions, and what they import. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { edited, workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

const source = edited(
  [" count, reply", " reply"],
  ['} from "./parts.ts";', '} from "./parts.ts";\nimport { count } from "./count.ts";'],
);

/** The module of the function that everyone runs, right and wrong. */
const right: readonly (readonly [string, string])[] = [
  ["what it is given", "({ Ask, Answer, params, turn }) => [Ask, Answer, params, turn]"],
  ["its own variables", "() => { let n = 0; const all = []; n += 1; all.push(n); return all; }"],
  [
    "Math, and dates of values",
    "({ turn }) => [Math.max(turn, 1), new Date(turn), Date.UTC(1970)]",
  ],
  ["names that the platform has too", "({ params: process }) => ({ fetch: process.crypto })"],
  ["constants", "() => table.get('a'); const table = new Map([['a', 1]])"],
  [
    "an expression that begins anew each time",
    "({ Ask }) => Ask.question.replace(all, ''); const all = /a/g",
  ],
  ["other packages", "() => where(); import { where } from 'zod'"],
];

const wrong: readonly (readonly [string, string, string])[] = [
  ["() => Math.random()", "count.ts:1:28", "'count' uses Math.random"],
  ["() => { const { random } = Math; return random(); }", "count.ts:1:49", "uses Math.random"],
  ["() => Date.now()", "count.ts:1:28", "'count' uses the device's clock"],
  ["() => new Date().getTime()", "count.ts:1:32", "'count' uses the device's clock"],
  ["() => performance.now()", "count.ts:1:28", "'count' uses performance"],
  ["() => new Promise((go) => setTimeout(go, 1))", "count.ts:1:48", "'count' uses setTimeout"],
  ["() => crypto.randomUUID()", "count.ts:1:28", "'count' uses crypto"],
  ["() => process.pid", "count.ts:1:28", "'count' uses process"],
  ["() => globalThis.seen", "count.ts:1:28", "'count' uses globalThis"],
  ["() => fetch('a')", "count.ts:1:28", "'count' uses fetch"],
  ["() => import('./parts.ts')", "count.ts:1:28", "'count' uses import(…)"],
  ["() => ['b', 'a'].sort((a, b) => a.localeCompare(b))", "count.ts:1:56", "device's language"],
  [
    "() => hostname(); import { hostname } from 'node:os'",
    "count.ts:1:28",
    "'hostname' of node:os",
  ],
  ["() => calls++; let calls = 0", "count.ts:1:28", "'calls', which its module changes"],
  ["() => seen.add(1).size; const seen = new Set()", "count.ts:1:28", "'seen', which its module"],
  [
    "({ turn }) => new Date(turn).getDay()",
    "count.ts:1:51",
    "getDay, which follows the device's time",
  ],
  ["() => all.test('a'); const all = /a/g", "count.ts:1:28", "'all', which keeps its position"],
  ["() => (A.n += 1); class A { static n = 0 }", "count.ts:1:29", "'A', which its module changes"],
  ["() => drawn; const drawn = Math.random()", "count.ts:1:49", "'drawn' uses Math.random"],
  [
    "() => draw(); import { draw } from './deep/draw.ts'",
    "deep/draw.ts:1:37",
    "'draw' uses Math.random",
  ],
  ["() => kept.n; import { kept } from './parts.ts'", "count.ts:1:28", "'kept', which its module"],
  ["({ self }) => self", "count.ts:1:25", "'self' differs between devices"],
  ["(context) => context.device", "count.ts:1:43", "'device' differs between devices"],
  [
    "(c) => deep({ ...c, a: 1 }); const deep = ({ self }) => self",
    "count.ts:1:67",
    "'self' differs between devices",
  ],
  ["({ Votes }) => Votes", "count.ts:1:25", "'Votes' is not an Agreed value here"],
];

const parts = `export const kept = { n: 0 };
export const reply = () => { kept.n += 1; return {}; };
export const AbortPoll = "AbortPoll", Answer = "Answer", Ask = "Ask";`;

describe("what everyone computes", () => {
  let bench: Workbench;

  beforeAll(() => {
    bench = workbench();
    bench.write("poll.ts", source);
    bench.write("parts.ts", parts);
    bench.write("deep/draw.ts", "export function draw() { return 1 + Math.random(); }");
  });

  afterAll(() => bench.close());

  const says = async (text: string) => {
    bench.write("count.ts", `export const count = ${text};\n`);
    return (await bench.aura("check", "poll.ts", "--format", "tsc")).out;
  };

  it.each(right)("may use %s", async (_, text) => {
    expect(await says(text)).toEqual([]);
  });

  it.each(wrong)("is refused for %s", async (text, place, what) => {
    const [found, ...others] = await says(text);
    expect(found).toContain(
      "error AURA1807: this function must give the same result on every device, but ",
    );
    expect(found?.replace(/\((\d+),(\d+)\)/, ":$1:$2")).toContain(place);
    expect(found).toContain(what);
    expect(others).toEqual([]);
  });

  it("is given no View, unless it combines it", async () => {
    const text = "({ Answer }) => Answer.length";
    expect(await says(text)).toEqual([]);
    bench.write("poll.ts", source.replace(', combines: "Answer"', ""));
    const [found] = await says(text);
    bench.write("poll.ts", source);
    expect(found).toContain("'Answer' is not an Agreed value here");
  });

  it("is how long a wait is, too", async () => {
    bench.write("poll.ts", source.replace("within: 5", "within: () => Date.now() % 9"));
    const [found, ...others] = await says("() => 1");
    bench.write("poll.ts", source);
    expect(found).toContain(
      "this function must give the same result on every device, but it uses the device's clock",
    );
    expect(found).toContain("Compute it from params, participants and turn only");
    expect(others).toEqual([]);
  });

  it("may use what one role's functions may not be asked for", async () => {
    bench.write("parts.ts", `${parts}\nexport const ask = () => ({ at: Date.now() });`);
    expect(await says("() => 1")).toEqual([]);
  });
});
