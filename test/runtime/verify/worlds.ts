/** Small worlds, right and wrong, in which several ways to look must see the same. */
import type { Script } from "../../../dsl/projection/script.ts";
import type { VerifyOptions } from "../../../runtime/verify/verify.ts";
import type { StepMeaning } from "../../../runtime/verify/model-setting.ts";
import { again, hear } from "../scripts.ts";
import {
  abort,
  call,
  compute,
  decide,
  end,
  follow,
  gather,
  give,
  loop,
  script,
  write,
} from "./scripts.ts";

interface NamedWorld {
  readonly name: string;
  readonly scripts: Readonly<Record<string, Script>>;
  readonly options: VerifyOptions;
}

/** A quorum's key, which each device makes from its own view. */
export const ownKeys = {
  participant: script("dkd", "participant", [
    ...[write("Commit"), gather("Commit", "participant", "threshold")],
    ...[write("Reveal"), gather("Reveal", "participant", "threshold")],
    ...[compute("Key"), give("Key")],
  ]),
};

/** The lock goes to the one that is drawn from the requests which a device has seen. */
export const lottery = {
  member: script("lottery", "member", [
    ...[write("Request"), gather("Request", "member", "quorum")],
    decide("Hold | Yield", { Hold: [write("Hold"), write("Free")], Yield: [] }),
    end,
  ]),
};

/** The same, from whatever requests are there in time: with none there would be nobody to draw. */
export const earliest = {
  member: script("lottery", "member", [
    ...[write("Request"), gather("Request", "member", "all", { onTimeout: "absent" })],
    decide("Hold | Yield", { Hold: [write("Hold"), write("Free")], Yield: [] }),
    end,
  ]),
};

export const offer = {
  alice: script("offer", "alice", [write("Offer"), end]),
  bob: script("offer", "bob", [hear("Offer", "alice"), end]),
};

/** Bob has the offer in time, or hears first that it is over. */
const ended = {
  ...offer,
  carol: script("offer", "carol", [write("Sign"), abort("the shop closes")]),
};

/** An answer that is not waited for beyond its time. */
const survey = {
  clerk: script("survey", "clerk", [
    write("Ask"),
    gather("Answer", "guest", "all", { onTimeout: "absent" }),
    write("Thanks"),
    give("Thanks"),
  ]),
  guest: script("survey", "guest", [
    hear("Ask", "clerk"),
    write("Answer"),
    hear("Thanks", "clerk"),
    give("Thanks"),
  ]),
};

/** Both take the door without asking. */
const claims = Object.fromEntries(
  ["alice", "bob"].map((role) => [
    role,
    script("claim", role, [write("Hold"), write("Free"), end]),
  ]),
);

/** The teller can be turns ahead of the listener, who returns what it heard in the last turn but one. */
const story = {
  teller: script("story", "teller", [
    loop("Tale", [
      decide("More | Stop", { More: [write("More"), again("Tale")], Stop: [write("Stop")] }),
    ]),
    give("More"),
  ]),
  listener: script("story", "listener", [
    loop("Tale", [
      follow("More | Stop", "teller", {
        More: [hear("More", "teller"), again("Tale")],
        Stop: [hear("Stop", "teller")],
      }),
    ]),
    give("More"),
  ]),
};

/** A nested session that one of two may give up, without an end to what is around it. */
const detour = Object.fromEntries(
  [
    script("detour", "driver", [
      decide("Go | Turn", { Go: [write("Go")], Turn: [abort("the road is closed")] }),
      end,
    ]),
    script("detour", "guest", [hear("Go", "driver"), end]),
  ].map((nested) => [
    nested.role,
    script("trip", nested.role, [
      call("Detour", nested, { driver: "driver", guest: "guest" }, { onAbort: "absent" }),
      ...[nested.role === "driver" ? write("Home") : hear("Home", "driver"), give("Home")],
    ]),
  ]),
);

/** Two devices that each take two locks. */
export function printers(...ofBob: readonly string[]) {
  const taking = (role: string, labels: readonly string[]) =>
    script("print", role, [
      ...labels.map((label) => call(label, script(label, "owner", [end]), { owner: role })),
      ...[write("Print"), end],
    ]);
  return { alice: taking("alice", ["Ink", "Paper"]), bob: taking("bob", ofBob) };
}

const meanings: Readonly<Record<string, StepMeaning>> = {
  Key: { from: ["Reveal"] },
  "Hold | Yield": { from: ["Request"], picks: "Hold" },
  Hold: { takes: "door" },
  Free: { gives: "door" },
  Ink: { takes: "ink" },
  Paper: { takes: "paper" },
};

/** Nothing crashes, and no wait ends by time. */
export const calm = {
  devices: {},
  faults: 0,
  timeouts: "none",
  meaning: (_: string, label: string) => meanings[label],
} as const satisfies VerifyOptions;

export const worlds: readonly NamedWorld[] = [
  { name: "an offer, with a crash", scripts: offer, options: { ...calm, faults: 1 } },
  {
    name: "own keys",
    scripts: ownKeys,
    options: { ...calm, devices: { participant: 3 } },
  },
  {
    name: "a lottery of two in three",
    scripts: lottery,
    options: { ...calm, devices: { member: 3 }, params: { quorum: 2 } },
  },
  {
    name: "a survey with a crash, late",
    scripts: survey,
    options: { ...calm, devices: { guest: 2 }, faults: 1, timeouts: "late" },
  },
  { name: "an offer that a third ends", scripts: ended, options: calm },
  { name: "a door for whoever comes", scripts: claims, options: calm },
  { name: "a story in turns", scripts: story, options: calm },
  { name: "a detour that can be left out", scripts: detour, options: calm },
  { name: "locks in opposite order", scripts: printers("Paper", "Ink"), options: calm },
];
