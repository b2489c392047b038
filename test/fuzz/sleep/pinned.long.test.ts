/** Stories that have found a fault. */
import { expect, it } from "vitest";
import { playAll as playOnAllHosts } from "../hosts/run.ts";
import { storyText } from "../hosts/story.ts";
import { storyOf } from "../hosts/upset.ts";
import { fromHosts } from "./from-hosts.ts";
import { playAll } from "./run.ts";
import { datedStory, randomStory, withDefaults, withDeputies } from "./story.ts";

it.each([
  [5009, "A . B . C?", "bob restarts at C; app restarts at B; ann throws at C"],
  [5159, "A . B . C . D? . E?", "bob restarts at E; bob throws at E"],
])(
  "story %i of all hosts: an abort at the last optional step of %s does not overtake a replay",
  async (seed, session, plot) => {
    const story = storyOf(seed);
    expect(storyText(story)).toContain(`"${session}"`);
    expect(storyText(story)).toContain(plot);
    expect((await playAll([fromHosts(story)])).failed).toEqual([]);
    expect((await playOnAllHosts([seed], storyOf)).failed).toEqual([]);
  },
);

it.each([
  [26, "fleet late", "a job that an outage cut off runs beside another block's late job"],
  [134, "crashed", "the job of a member who has left is undone although a crash cut it off"],
  [1012, "stalled", "a refused answer is reported if broken actions may hide its step's undo"],
  [2013, "stalled", "a cancellation at an optional step does not fail a stalled session"],
  [2061, "crashed", "a lost block's orphan is reported although a crash cut save off"],
  [224, "closed", "a client that aborts while it reconnects undoes its steps"],
  [30_341, "evicted", "a member's action that came too late for the quorum is not called again"],
  [30_843, "crashed", "a cancellation just after a second crash still undoes the cut-off job"],
  [30_942, "moved", "a member's departure comes before the repeat of its cut-off job"],
  [40_041, "killed", "a replay does not end at a prompt whose step was over when its turn came"],
  [247, "late", "a client whose retry falls due in an outage keeps waiting for the server"],
  [345, "stalled", "a cancellation just after a second crash does not give the session up"],
  [43_509, "killed", "a cut-off job whose optional step has timed out is undone at once"],
  [50_057, "closed", "a client does not take its server's abort for an absent message"],
  [50_085, "late", "a prompt after an omitted message shows the deadline that its peer keeps"],
  [50_845, "late", "a prompt's deadline does not count a sleep before an earlier call"],
  [51_384, "stalled", "a prompt's deadline is that of a third role that times out first"],
  [53_092, "evicted", "a server's role does not take another's abort for an absent message"],
  [51_590, "crashed", "the counted step of a member who has left outlasts a crash in save"],
  [
    51_002,
    "fleet late",
    "a prompt's deadline counts the time that its peer allows for entering a call",
  ],
])("story %i, %s: %s", async (seed, form) => {
  expect((await playAll([randomStory(seed)], [form])).failed).toEqual([]);
});

it.each([
  [70_040, "stalled", "a stall during a sleep extends the deadline of the job after it"],
  [71_153, "overdue", "a reassignment undoes the former user's early answer to a required step"],
  [881_017, "fleet late", "a prompt's deadline counts an outage over the date of an omitted job"],
  [1_393_023_388, "overdue", "a race's prompts stay open until their offline arbiter is back"],
  [1_393_023_431, "overtaken", "an outdated copy's answer to an earlier iteration is discarded"],
  [1_690_338_935, "crashed", "a crash only delays the undo of a member who has left"],
  [
    1_690_339_001,
    "overdue",
    "a role fails at the local step before a message whose date has passed",
  ],
])("story %i with dates, %s: %s", async (seed, form) => {
  expect((await playAll([withDeputies(datedStory(seed))], [form])).failed).toEqual([]);
});

it.each([
  [620_057, "evicted", "a quorum times out although its last member did so first"],
  [620_057, "stalled", "a stall during a member's expired prompt does not extend its quorum"],
])("story %i with dates and defaults, %s: %s", async (seed, form) => {
  const story = withDefaults(withDeputies(datedStory(seed)));
  expect((await playAll([story], [form])).failed).toEqual([]);
});

it("story 1 with defaults, overtaken: an outdated copy of a session calls no accept", async () => {
  const story = withDefaults(withDeputies(randomStory(1)));
  expect((await playAll([story], ["overtaken"])).failed).toEqual([]);
});
