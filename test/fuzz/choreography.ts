/** Random choreographies, nearly right: most are a step or a role away from the edge of what is accepted. */
import { checkGlobal } from "../../dsl/check/check.ts";
import { goesOn } from "../../dsl/model/global.ts";
import { everyone } from "../../dsl/model/role.ts";
import { Chance } from "../../runtime/simulator/world/chance.ts";
import * as make from "./steps.ts";
import type { Global, List, Step } from "./steps.ts";

/** How often each is drawn. */
const simple = {
  tell: 2,
  send: 3,
  gather: 1,
  pin: 1,
  deal: 1,
  name: 1,
  compute: 1,
  sleep: 1,
} as const;
const deep = { ...simple, choice: 4, rec: 3, parallel: 1, call: 1 } as const;

const allRoles = { p: "one", q: "one", r: "one", f: "many" } as const;

/** The choreography of a seed. It has `p`, `q` and some of the other roles. */
export function randomChoreography(seed: number, roles: Global["roles"] = allRoles): Global {
  return new Maker(new Chance(seed, "choreography"), roles).global("fuzz", 3);
}

/** The same with no selection but the sender's. Regression tests name their programs by these seeds. */
export function plainChoreography(seed: number): Global {
  return new Maker(new Chance(seed, "choreography"), allRoles, 0, { hasSelections: false }).global(
    "fuzz",
    3,
  );
}

/** The same with more calls, some of which have `inputs` or `each`. */
export function randomCaller(seed: number): Global {
  return new Maker(new Chance(seed, "caller"), allRoles, 0, { hasCallOptions: true }).global(
    "fuzz",
    3,
  );
}

/** Random blocks race in a loop, with `p` as the arbiter. */
export function randomRace(seed: number): Global {
  const chance = new Chance(seed, "race");
  const blocks = [1000, 2000, 3000].slice(chance.below(2)).map((labels) => {
    const { steps } = new Maker(chance, allRoles, labels, {
      hasCallOptions: chance.happens(0.2),
    }).global("block", 2);
    return [...steps, make.tell(`P${labels}`, chance.happens(0.5) ? "q" : "r", "p")];
  });
  const race = { ...make.parallel(...blocks), first: "p" };
  const [again, stop] = [
    (label: string) => [make.tell(label, "p"), make.again("Round")],
    [make.tell("A5", "p")],
  ];
  const round = [
    make.tell("A1", "q"),
    race,
    make.compute("A2", everyone),
    make.choice("p", again("A3"), again("A4"), stop),
  ];
  return make.globalOf(allRoles, [make.rec("Round", ...round)], { result: "A2" });
}

class Maker {
  readonly #chance: Chance;
  readonly #roles: Global["roles"];
  readonly #hasCallOptions: boolean;
  readonly #hasSelections: boolean;
  #labels: number;
  /** Who spoke last speaks again, mostly: so those who were not told can follow, often. */
  #speaker = "p";
  /** Of the latest quorum, which may be out of reach. */
  #quorum = "";

  /** `p` and `q` take part, and perhaps the others. */
  constructor(
    chance: Chance,
    roles: Global["roles"],
    labels = 0,
    { hasCallOptions = false, hasSelections = true } = {},
  ) {
    this.#hasSelections = hasSelections;
    [this.#chance, this.#labels, this.#hasCallOptions] = [chance, labels, hasCallOptions];
    // In the callee of a call with `each`, one member plays `f`.
    const isIn = (role: string) =>
      /[pq]/.test(role) || (role === "f" && roles[role] === "one") || chance.happens(0.5);
    this.#roles = Object.fromEntries(Object.entries(roles).filter(([role]) => isIn(role)));
  }

  get #hasFamily(): boolean {
    return this.#roles["f"] === "many";
  }

  global(name: string, depth: number): Global {
    const steps = this.#steps(this.#chance.between(1, 3), depth, []);
    const last = steps.findLast(({ label }) => /^A\d+$/.test(label));
    const result = last === undefined || this.#chance.happens(0.3) ? {} : { result: last.label };
    return make.globalOf(this.#roles, steps, { name, ...result });
  }

  #any<T>(list: readonly T[], otherwise: T): T {
    return list[this.#chance.below(list.length)] ?? otherwise;
  }

  #label(kind: string): string {
    this.#labels += 1;
    return `${kind}${this.#labels}`;
  }

  #role(): string {
    return this.#any(Object.keys(this.#roles), "p");
  }

  #one(): string {
    const ones = Object.keys(this.#roles).filter((role) => this.#roles[role] === "one");
    if (this.#chance.happens(0.4)) this.#speaker = this.#any(ones, "p");
    return this.#speaker;
  }

  #steps(count: number, depth: number, loops: readonly string[]): List {
    const steps: Step[] = [];
    while (steps.length < count && steps.every(goesOn)) steps.push(this.#step(depth, loops));
    return steps;
  }

  #step(depth: number, loops: readonly string[]): Step {
    const weights = Object.entries({
      ...(depth > 0 ? { ...deep, ...(this.#hasCallOptions && { call: 6 }) } : simple),
      ...(this.#hasSelections && { name: 2 }),
    });
    const kind = this.#any(
      weights.flatMap(([name, weight]) => Array.from({ length: weight }, () => name)),
      "tell",
    );
    switch (kind) {
      case "send":
        return this.#missing(this.#tell(this.#one(), 0));
      case "gather":
      case "deal":
        return this.#hasFamily ? this.#ofFamily(kind) : this.#tell(this.#one(), 0.5);
      case "pin":
        return this.#quorum === ""
          ? this.#tell(this.#one(), 1)
          : make.pin(this.#label("A"), this.#one(), this.#quorum);
      case "name":
        return this.#hasFamily ? this.#ofMember() : this.#tell(this.#one(), 0.5);
      case "compute": {
        const at = this.#chance.happens(0.5) ? everyone : this.#role();
        return make.compute(this.#label(at === everyone ? "A" : "P"), at);
      }
      case "sleep": {
        const at = this.#chance.happens(0.3) ? everyone : this.#role();
        return { verb: "wait", label: this.#label("W"), at, epochs: this.#chance.between(1, 3) };
      }
      case "choice":
        return this.#choice(depth - 1, loops, false);
      case "rec": {
        const label = this.#label("Loop");
        const before = this.#steps(this.#chance.below(2), depth - 1, [label, ...loops]);
        const turn = this.#choice(depth - 1, [label, ...loops], true);
        return make.rec(label, ...before, turn);
      }
      case "parallel": {
        const block = () => this.#steps(this.#chance.between(1, 2), depth - 1, []);
        return make.parallel(block(), block());
      }
      case "call":
        return this.#hasCallOptions
          ? this.#callWithOptions()
          : make.call(this.#label("P"), this.#callee());
      default:
        return this.#missing(this.#tell(this.#one(), 1));
    }
  }

  /** One tells somebody, or everyone with a chance of `all`. */
  #tell(by: string, all: number): Step {
    const to = this.#role();
    if (to === by || this.#chance.happens(all)) return make.tell(this.#label("A"), by);
    return make.tell(this.#label("P"), by, to);
  }

  /** The same step, which now and then may be missing. */
  #missing(step: Step): Step {
    if (step.verb !== "broadcast" && step.verb !== "send") return step;
    if (!this.#chance.happens(0.1)) return step;
    return { ...step, ...make.said(step.label.replace("A", "P"), step.by), onTimeout: "absent" };
  }

  /** A step that selects the member of the family that writes it, or that receives it. */
  #ofMember(): Step {
    if (!this.#hasSelections) {
      if (this.#chance.happens(0.6)) return make.tellAsNamed(this.#label("A"));
      return make.tellAsNamed(this.#label("P"), this.#one());
    }
    switch (this.#chance.below(7)) {
      case 0:
        return {
          ...make.tellAsNamed(this.#label("A")),
          onTimeout: "absent",
          failover: true,
        } as Step;
      case 1:
        return make.tellAsNamed(this.#label("P"), this.#one());
      case 2:
        return this.#missing(make.tellAsNamed(this.#label("P"), "f"));
      case 3:
        return this.#missing(make.toOneMember(make.tellAsNamed(this.#label("P"), "f")));
      case 4:
        return this.#missing(make.toOneMember(make.tell(this.#label("P"), this.#one(), "f")));
      default:
        return make.tellAsNamed(this.#label("A"));
    }
  }

  #ofFamily(kind: "gather" | "deal"): Step {
    if (kind === "deal") {
      const sent = make.said(this.#label("P"), "f");
      return { verb: "distribute", atLeast: "all", to: "f", ...sent };
    }
    if (this.#chance.happens(0.7)) {
      return { verb: "collect", atLeast: "all", ...make.said(this.#label("A"), "f") };
    }
    this.#quorum = this.#label("P");
    return { verb: "collect", atLeast: 2, ...make.said(this.#quorum, "f") };
  }

  #choice(depth: number, loops: readonly string[], isTurn: boolean): Step {
    const isMember = this.#hasSelections && this.#hasFamily && this.#chance.happens(0.15);
    const by = isMember ? "f" : this.#chance.happens(0.2) ? everyone : this.#one();
    const selection = `choice ${this.#labels}`;
    const count = this.#chance.happens(0.8) ? 2 : 3;
    const branches: List[] = [];
    for (let index = 0; index < count; index += 1) {
      const isSingle = this.#roles[by] === "one";
      if (isSingle) this.#speaker = by;
      const teller = isSingle ? by : this.#one();
      const first = isMember
        ? make.tellAsNamed(this.#label("A"), everyone, selection)
        : this.#tell(teller, 0.5);
      const copied = branches[0]?.slice(1).map((step) => this.#copied(step)) ?? [];
      const rest = this.#chance.happens(0.3)
        ? copied
        : this.#steps(this.#chance.below(3), depth, loops);
      const [isFirst, isLast] = [index === 0, index === count - 1];
      const turn = isTurn && isFirst ? "again" : isTurn && isLast ? "leaves" : "any";
      const exit = rest.every(goesOn) ? this.#exit(teller, loops, turn) : [];
      branches.push([first, ...rest, ...exit]);
    }
    return make.choice(by, ...branches);
  }

  /** The same events under the same labels. After the same decision, it may go on differently. */
  #copied(step: Step): Step {
    if (step.verb !== "choice" || this.#chance.happens(0.5)) return { ...step };
    const branches = step.branches.map(({ steps }) =>
      steps.every(goesOn) ? [...steps, this.#step(0, [])] : steps,
    );
    return make.choice(step.by, ...branches);
  }

  /** How a branch ends: it goes on, goes back, or gives up. */
  #exit(by: string, loops: readonly string[], turn: "again" | "leaves" | "any"): List {
    if (turn === "leaves") return [];
    const loop = turn === "again" ? loops[0] : loops[this.#chance.below(loops.length * 3)];
    if (loop !== undefined) return [make.again(loop)];
    return this.#chance.happens(0.15) ? [make.abort(by)] : [];
  }

  #callWithOptions(): Step {
    const isEach = this.#hasFamily && this.#chance.happens(0.6);
    const label = this.#label("P");
    const callee = this.#callee(isEach);
    const fed = Object.keys(callee.roles).filter(() => this.#chance.happens(0.4));
    const call = make.withInputs(make.call(label, callee), fed);
    return isEach ? make.withEach(call) : call;
  }

  /** All play in one that may give up: nobody else is told of that before it acts. */
  #callee(isEach = false): Global {
    const roles = isEach ? { ...this.#roles, f: "one" as const } : this.#roles;
    const nested = new Maker(this.#chance, roles, this.#labels + 100, {
      hasCallOptions: this.#hasCallOptions,
      hasSelections: this.#hasSelections,
    });
    const global = nested.global(this.#label("sub"), 1);
    const isForAll = Object.keys(global.roles).length === Object.keys(this.#roles).length;
    const isFit = (isForAll && !isEach) || !make.givesUp(global);
    return isFit && checkGlobal(global).length === 0 ? global : this.#callee(isEach);
  }
}
