/**
 * The syntax errors of a session type, each with its rule number and message. `%` stands for the
 * offending text. `parseSession` throws these messages, and the type-level parser makes the
 * compiler print the same ones.
 */
import { ProtocolError } from "../errors/errors.ts";

const faults = {
  // Errors in a single label.
  empty: [
    "AURA1011",
    "the session has an empty step: remove the extra dot, or write a label between the dots",
  ],
  twice: ["AURA1012", "the session names the step '%' twice: rename one of them"],
  unreadable: [
    "AURA1013",
    "the session cannot read '%': write steps as 'A . B' and families as 'A*'",
  ],
  keyword: [
    "AURA1014",
    "'%' is not a keyword, and labels start with a capital letter: write 'first ( A || B )', '( A || B )', '{ A | B }' or 'rec Loop { … }'",
  ],
  small: ["AURA1014", "the session's step '%' must start with a capital letter"],

  // Errors in the order of steps and brackets.
  race: ["AURA1013", "the session expects '(' after 'first': write a race as 'first ( A || B )'"],
  noStep: ["AURA1011", "the session expects a step before '%': add one"],
  noDot: ["AURA1013", "the session expects '.' before '%'"],
  noDotBeforeBlocks: [
    "AURA1013",
    "the session expects '.' before '(': write a step and then a parallel as 'A . ( B || C )', or a race as 'first ( B || C )'",
  ],
  recursion: [
    "AURA1013",
    "the session cannot read '%': write a recursion as 'rec Loop { A . { B . Loop | C } }'",
  ],
  unclosed: ["AURA1016", "the session does not close '%': add the closing bracket"],
  unopened: ["AURA1016", "the session closes '%', which is not open: remove it"],
  strayBar: ["AURA1016", "the session cannot use '|' here: write a choice as '{ A | B }'"],
  barInRace: [
    "AURA1016",
    "a race separates its blocks with '||', not '|': write it as 'first ( A || B )'",
  ],
  barInParallel: [
    "AURA1016",
    "the session cannot use '|' in '( )': write a parallel as '( A || B )', a race as 'first ( A || B )', or a choice as '{ A | B }'",
  ],
  strayBars: ["AURA1016", "the session cannot use '||' here: write a parallel as '( A || B )'"],
  oneBranch: [
    "AURA1017",
    "the session's choice of '%' has one branch: remove the braces, or write two or more as '{ A | B }'",
  ],
  oneBlock: [
    "AURA1017",
    "the session's parallel of '%' has one block: remove the brackets, or write two or more as '( A || B )'",
  ],
  unreached: ["AURA1403", "no step can follow '%': remove the later steps, or move them before it"],
  dead: [
    "AURA1407",
    "no step can follow '%', which always repeats or aborts: let one path through it continue",
  ],

  // Conflicting labels and invalid jumps.
  sameFirst: [
    "AURA1018",
    "the session has a choice with two branches that start with '%': start each with a different label",
  ],
  startsAgain: [
    "AURA1303",
    "a branch starts by repeating the loop '%': start it with a message from the deciding role",
  ],
  unguarded: [
    "AURA1402",
    "the loop '%' repeats before any step: put one between 'rec % {' and '%'",
  ],
  shadowed: ["AURA1405", "the session names a recursion '%' inside the recursion '%': rename one"],
  loopAsStep: ["AURA1405", "the session names a step and a recursion '%': rename one"],
  outOfParallel: [
    "AURA1406",
    "a parallel block repeats the enclosing loop '%': repeat it after the parallel instead",
  ],

  // Size limits, which the type-level parser does not check.
  long: [
    "AURA1015",
    "the session is % characters long, and the limit is 65536: move some steps into another choreography, and call it",
  ],
  deep: [
    "AURA1015",
    "the session nests brackets deeper than 64: move some steps into another choreography, and call it",
  ],
} as const;

type Faults = typeof faults;

/** Words that users try as keywords of the notation. */
export const mistakenKeywords = ["race", "parallel", "par", "choice", "loop", "repeat"] as const;

export type MistakenKeyword = (typeof mistakenKeywords)[number];

/** A syntax error in a session type. `fault` selects the rule and the message. */
export class NotationError extends ProtocolError {
  /** The number of the AURA rule that the session type breaks. */
  readonly rule: Faults[keyof Faults][0];
  /** The offending text in the session type. */
  readonly written: string;

  constructor(fault: keyof Faults, written = "", todo = "Correct the session type in the header") {
    const [rule, sentence] = faults[fault];
    super({
      code: "InvalidDeclaration",
      what: sentence.replaceAll("%", () => written),
      todo,
    });
    this.rule = rule;
    this.written = written;
  }
}

/** The result of the type-level parser for an invalid session type. It holds the error message. */
export interface Misread<Sentence extends string> {
  readonly fault: Sentence;
}

/**
 * The parser's error result for the entry `Name` of `faults`, with `Written` substituted for `%`.
 */
export type Wrong<Name extends keyof Faults, Written extends string = ""> = Misread<
  Filled<Faults[Name][1], Written>
>;

type Filled<
  Sentence extends string,
  Written extends string,
> = Sentence extends `${infer Before}%${infer After}`
  ? `${Before}${Written}${Filled<After, Written>}`
  : Sentence;

/**
 * For each form of step, the message and the advice for a step that is written with the wrong verb.
 */
const verbs = {
  step: [
    "'%' is a step of one role",
    "Write it with broadcast, send, local or wait, or write '%*' in the session",
  ],
  first: [
    "'%' is the first step of a branch",
    "Write it with a broadcast or send by the deciding role",
  ],
  star: [
    "'%*' is a step of every member of a family",
    "Write it with collect or distribute, or remove the '*' in the session",
  ],
  "star?": [
    "'%*' is a step of every member of a family",
    "Write it with collect or distribute, or remove the '*' in the session",
  ],
  "step?": [
    "'%?' is optional",
    "Write it with send, broadcast or call, or write '%*?' in the session",
  ],
  choice: ["'%' is a choice", "Write it with choice"],
  rec: ["'rec %' is a recursion", "Write it with rec"],
  again: ["'%' repeats 'rec %'", "Write it with again"],
  parallel: ["'%' are parallel blocks", "Write them with parallel"],
  race: ["'%' is a race", "Write it with parallel and { first: ROLE }"],
  abort: ["the session aborts here", "Write it with abort"],
} as const;

type Verbs = typeof verbs;

/**
 * Returns the error for the step `label` if its verb does not match its `form` in the session type.
 */
export function wrongVerb(
  form: keyof Verbs,
  label: string,
): { readonly what: string; readonly todo: string } {
  const [what, todo] = verbs[form];
  return { what: what.replaceAll("%", () => label), todo: todo.replaceAll("%", () => label) };
}

/** The message of `wrongVerb` as a string literal type. */
export type WrongVerb<
  Label extends string,
  Form extends string,
> = `${Filled<Verbs[Form & keyof Verbs][0], Label>}: ${Uncapitalize<Filled<Verbs[Form & keyof Verbs][1], Label>>}`;
