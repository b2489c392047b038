/** Random small protocols as scripts that really run, and some with one mistake in one role. */
import { allNodes } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { GaveUp, Said, recursionsIn } from "../scripts.ts";

/** Two roles of one device each, and a family. */
const roles = ["p", "q", "f"] as const;
type Role = (typeof roles)[number];
type Bodies = Readonly<Record<Role, ScriptBody>>;

interface Known {
  readonly self: string;
  readonly turn: number;
  readonly params: { readonly draw: number };
}

interface RandomProtocol {
  readonly scripts: Readonly<Record<Role, Script>>;
  /** What was done to one of the scripts. */
  readonly mistake: string;
}

/** The protocol of a seed; each wait ends after `within` epochs. */
export function randomProtocol(seed: number, within: number): RandomProtocol {
  const maker = new ScriptMaker(new Chance(seed, "protocol"), within);
  return maker.protocol();
}

const nothing: Bodies = { p: [], q: [], f: [] };

function bodies(of: (role: Role) => ScriptBody): Bodies {
  return { p: of("p"), q: of("q"), f: of("f") };
}

function joined(all: readonly Bodies[]): Bodies {
  return all.reduce((some, more) => bodies((role) => [...some[role], ...more[role]]), nothing);
}

/** No two events say the same: the explorer takes them for different, too. */
function said(label: string) {
  return (known: Known) => {
    const more = label in known ? " again" : "";
    return { text: `${label} ${known.turn} ${known.self}${more}` };
  };
}

class ScriptMaker {
  readonly #chance: Chance;
  readonly #within: number;
  #labels = 0;

  constructor(chance: Chance, within: number) {
    [this.#chance, this.#within] = [chance, within];
  }

  protocol(): RandomProtocol {
    const steps = this.#steps(this.#chance.between(1, 4), 2);
    const label = this.#result(steps);
    const end: ScriptNode =
      label === undefined ? { instruction: "Return" } : { instruction: "Return", label };
    const right = bodies((role) => [...steps[role], end]);
    const { mistake, all } = this.#mistaken(right);
    const script = (role: Role): Script => {
      const digest = "00".repeat(32);
      const own = { steps: all[role], recursions: recursionsIn(all[role]) };
      return { protocol: "test", role, digest, abort: GaveUp, ...own };
    };
    return { mistake, scripts: { p: script("p"), q: script("q"), f: script("f") } };
  }

  #label(): string {
    this.#labels += 1;
    return `L${this.#labels}`;
  }

  #one<T extends string | number>(list: readonly [T, ...T[]]): T {
    return list[this.#chance.below(list.length)] ?? list[0];
  }

  /** Something that all know, mostly; else what each has for itself. */
  #result(steps: Bodies): string | undefined {
    const labels = (body: ScriptBody) =>
      body.flatMap(({ instruction, label }) =>
        ["WriteToLedger", "AwaitEvent", "AwaitThreshold", "Compute"].includes(instruction)
          ? [label ?? ""]
          : [],
      );
    const [all, q, f] = [labels(steps.p), labels(steps.q), labels(steps.f)];
    const common = all.filter((label) => q.includes(label) && f.includes(label));
    return this.#chance.happens(0.7) ? common.at(-1) : undefined;
  }

  #steps(count: number, depth: number): Bodies {
    return joined(Array.from({ length: count }, () => this.#step(depth)));
  }

  #step(depth: number): Bodies {
    const kinds = ["tell", "tell", "gather", "gather", "compute"] as const;
    const deep = ["choice", "choice", "fork", "loop", "call"] as const;
    const kind = this.#one(depth > 0 ? [...kinds, ...deep] : kinds);
    switch (kind) {
      case "tell":
        return this.#tell(this.#one(["p", "q"]), this.#label(), true);
      case "gather":
        return this.#gather();
      case "compute":
        return this.#compute();
      case "choice":
        return this.#choice(depth - 1);
      case "fork":
        return this.#fork(depth - 1);
      case "loop":
        return this.#loop();
      case "call":
        return this.#call(depth - 1);
    }
  }

  #write(label: string): ScriptNode {
    return { instruction: "WriteToLedger", label, event: Said, payload: said(label) };
  }

  #optional(): { readonly onTimeout?: "absent" } {
    return this.#chance.happens(0.15) ? { onTimeout: "absent" } : {};
  }

  /** All hear what one says; now and then only one of them. */
  #tell(from: Role, label: string, isFree: boolean): Bodies {
    const more = isFree ? this.#optional() : {};
    const only = isFree && this.#chance.happens(0.2) ? this.#one(roles) : undefined;
    const within = this.#within;
    const hear: ScriptNode = {
      instruction: "AwaitEvent",
      label,
      from,
      event: Said,
      within,
      ...more,
    };
    return bodies((role) => {
      if (role === from) return [this.#write(label)];
      return only === undefined || only === role ? [hear] : [];
    });
  }

  #gather(): Bodies {
    const label = this.#label();
    const atLeast = this.#one(["all", "all", 1, 2]);
    const more = this.#optional();
    const within = this.#within;
    const only = this.#chance.happens(0.2) ? this.#one(roles) : undefined;
    const wait: ScriptNode = {
      instruction: "AwaitThreshold",
      label,
      from: "f",
      event: Said,
      atLeast,
      within,
      ...more,
    };
    return bodies((role) => [
      ...(role === "f" ? [this.#write(label)] : []),
      ...(only === undefined || only === role ? [wait] : []),
    ]);
  }

  #compute(): Bodies {
    const label = this.#label();
    const action = ({ self, turn }: Known) => `${label} ${turn} ${self}`;
    const at = this.#one(roles);
    return bodies((role) => (role === at ? [{ instruction: "Compute", label, action }] : []));
  }

  /** One decides, and its first event tells the others. */
  #choose(by: "p" | "q", ways: Readonly<Record<string, Bodies>>): Bodies {
    const names = Object.keys(ways);
    const label = names.join(" | ");
    const decide = ({ turn, params }: Known) => names[(params.draw >> turn) % names.length] ?? "";
    return bodies((role) => {
      const all = Object.entries(ways).map(([name, way]) => [name, way[role]] as const);
      const branches = Object.fromEntries(all);
      if (role === by) return [{ instruction: "Branch", label, decide, branches }];
      return [{ instruction: "Branch", label, from: by, branches }];
    });
  }

  #choice(depth: number): Bodies {
    const by = this.#one(["p", "q"]);
    const [left, right] = [this.#label(), this.#label()];
    const way = (label: string) => {
      const rest = this.#chance.happens(0.2)
        ? this.#abort(by)
        : this.#steps(this.#chance.below(2), depth);
      return joined([this.#tell(by, label, false), rest]);
    };
    return this.#choose(by, { [left]: way(left), [right]: way(right) });
  }

  #abort(by: Role): Bodies {
    const within = this.#within;
    return bodies((role) => [
      role === by
        ? { instruction: "Abort", label: "abort", reason: "enough" }
        : { instruction: "AwaitAbort", label: "abort", from: by, within },
    ]);
  }

  #fork(depth: number): Bodies {
    const blocks = [this.#steps(1, depth), this.#steps(1, depth)] as const;
    const [left, right] = [this.#label(), this.#label()];
    const label = `${left} || ${right}`;
    return bodies((role) => [
      { instruction: "Fork", label, blocks: { [left]: blocks[0][role], [right]: blocks[1][role] } },
    ]);
  }

  #loop(): Bodies {
    const label = this.#label();
    const [more, stop] = [this.#label(), this.#label()];
    const by = this.#one(["p", "q"]);
    const again = bodies(() => [{ instruction: "Again", label }]);
    const body = this.#choose(by, {
      [more]: joined([this.#tell(by, more, false), this.#steps(this.#chance.below(2), 0), again]),
      [stop]: this.#tell(by, stop, false),
    });
    return bodies((role) => [{ instruction: "Loop", label, atMost: 2, steps: body[role] }]);
  }

  #call(depth: number): Bodies {
    const label = this.#label();
    const steps = this.#steps(this.#chance.between(1, 2), depth);
    const more = this.#chance.happens(0.4) ? ({ onAbort: "absent" } as const) : {};
    return bodies((role) => {
      const body: ScriptBody = [...steps[role], { instruction: "Return" }];
      const digest = "11".repeat(32);
      const recursions = recursionsIn(body);
      const script = { protocol: label, role, digest, recursions, abort: GaveUp, steps: body };
      const params = (known: Known) => known.params;
      const call = { label, script, roles: { p: "p", q: "q", f: "f" }, families: ["f"], params };
      return [{ instruction: "RunSubProtocol", ...call, ...more }];
    });
  }

  #mistaken(right: Bodies): { readonly mistake: string; readonly all: Bodies } {
    const role = this.#one(roles);
    const body = right[role].slice(0, -1);
    if (body.length === 0 || this.#chance.happens(0.5)) return { mistake: "none", all: right };
    const at = this.#chance.below(body.length);
    const kind = this.#one(["leaves out", "swaps", "mislabels", "twice"]);
    const changed = this.#edited(body, at, kind);
    const all = bodies((each) =>
      each === role ? [...changed, ...right[role].slice(-1)] : right[each],
    );
    return { mistake: `${role} ${kind} ${at}`, all };
  }

  #edited(body: ScriptBody, at: number, kind: string): ScriptBody {
    switch (kind) {
      case "leaves out":
        return body.toSpliced(at, 1);
      case "swaps":
        return body.toSpliced(at, 2, ...body.slice(at, at + 2).toReversed());
      case "mislabels":
        return body.map((node, index) =>
          index === at && node.instruction === "WriteToLedger" ? this.#write("Wrong") : node,
        );
      default: {
        // No choreography has a choice twice: the runtime takes it for two branches of one.
        const again = body.slice(at, at + 1);
        const hasChoice = allNodes(again).some(({ instruction }) => instruction === "Branch");
        return hasChoice ? body : body.toSpliced(at, 0, ...again);
      }
    }
  }
}
