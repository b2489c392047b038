/** The advice that each rule's message gives for its example, and the programs that follow it. */
import type { DiagnosticCode } from "../../dsl/check/diagnostics.ts";
import type { Edit } from "./remedy.ts";

/** Another fix that the message offers: its words, and the edits of the example's `-` version that apply it. */
type Alternative = readonly [words: string, ...edits: readonly Edit[]];

/** The words of the message that the example's `+` version follows, and the alternatives. */
type Advice = readonly [words: string, ...alternatives: readonly Alternative[]];

export const advice: Readonly<Record<DiagnosticCode, Advice>> = {
  AURA1001: ["Put the steps in the session's order"],
  AURA1002: ["Add the step before returns"],
  AURA1003: [
    "name it in the session",
    ["Remove the step", ['.broadcast("Answer", { by: "clerk", … })', ""]],
  ],
  AURA1004: [
    "Write it with collect",
    ["remove the '*' in the session", ["Answer*", "Answer"]],
    [
      "distribute",
      [
        '.broadcast("Answer", { by: "chair", … })',
        '.distribute("Answer", { by: "voter", to: "chair", atLeast: "all", … })',
      ],
    ],
  ],
  AURA1005: [
    "write 'Answer*' in the session",
    [
      "Write it with broadcast",
      ['collect("Answer", { by: "voter", atLeast: "all",', 'broadcast("Answer", { by: "chair",'],
    ],
    [
      "send",
      [
        'collect("Answer", { by: "voter", atLeast: "all",',
        'send("Answer", { by: "chair", to: "clerk",',
      ],
    ],
    [
      "local",
      ['collect("Answer", { by: "voter", atLeast: "all",', 'local("Answer", { at: "voter",'],
    ],
    [
      "wait",
      [
        'collect("Answer", { by: "voter", atLeast: "all", …',
        'wait("Answer", { at: "voter", epochs: 1',
      ],
    ],
  ],
  AURA1006: ["Write 'Answer?' in the session"],
  AURA1007: ['Add onTimeout: "absent"', ["write 'Answer' in the session", ["Answer?", "Answer"]]],
  AURA1008: ["Name the same role in both", ["leave it out of the session", ["{clerk}", ""]]],
  AURA1009: ["Name the same event in both", ["leave it out of the session", ["(Asked)", ""]]],
  AURA1010: ["Write it with abort"],
  AURA1011: [
    "remove the extra dot",
    [
      "write a label between the dots",
      [". .", ". Note ."],
      ['.broadcast("Answer"', '.broadcast("Note", { by: "chair", … })\n.broadcast("Answer"'],
    ],
  ],
  AURA1012: ["rename one of them"],
  AURA1013: ["expects '.' before 'Answer'"],
  AURA1014: ["start with a capital letter"],
  AURA1015: ["move some steps into another choreography, and call it"],
  AURA1016: ["add the closing bracket"],
  AURA1017: [
    "remove the braces",
    [
      "write two or more as '{ A | B }'",
      ["{ Yes }", "{ Yes | No }"],
      [
        '.broadcast("Yes", { by: "chair", … })',
        '.choice("Yes | No", { by: "chair", …, branches: {\nYes: (b) => b.broadcast("Yes", { by: "chair", … }),\nNo: (b) => b.broadcast("No", { by: "chair", … }) } })',
      ],
    ],
  ],
  AURA1018: ["Write what they have in common once: 'Ask . { Yes | No }'"],
  AURA1019: ['Write atLeast: "all"', ["leave 'all' out of the session", ["all p", "p"]]],
  AURA1020: [
    "Use one of: by, event, schema, payload, within, until, interrupts, onTimeout, accept",
  ],
  AURA1101: ["Declare at least one"],
  AURA1102: ["Rename the role"],
  AURA1103: ["Rename the role"],
  AURA1104: ["Name one of: chair"],
  AURA1105: [
    "name a single-device role",
    ["Add only", ['"voter",', '"voter", only: ({ participants }) => participants.voter[0] ?? "",']],
  ],
  AURA1106: [
    "Name another role",
    [
      "use a local step",
      ['send("Ask", { by: "chair", to: "chair",', 'local("Ask", { at: "chair",'],
    ],
  ],
  AURA1201: ['returns({ chair: "Count" })'],
  AURA1202: [
    "return a broadcast with pins",
    [
      "a step at everyone with combines",
      ['"Answer*"', '"Answer* . Some"'],
      [
        '.returns("Answer")',
        '.local("Some", { at: everyone, combines: "Answer", … })\n.returns("Some")',
      ],
    ],
  ],
  AURA1203: ["Name a collect"],
  AURA1204: ["Name a broadcast"],
  AURA1205: [
    "Put the check at a receiver of 'Tell'",
    [
      "broadcast it",
      ['send("Tell", { by: "chair", to: "clerk",', 'broadcast("Tell", { by: "chair",'],
    ],
  ],
  AURA1206: [
    "after the choice",
    [
      "Return a step from before",
      ['"{ Yes', '"Ask . { Yes'],
      [".choice", '.broadcast("Ask", { by: "chair", … })\n.choice'],
      ['returns("Yes")', 'returns("Ask")'],
    ],
  ],
  AURA1207: ["Name one that comes before the pin"],
  AURA1208: ["Name one of its values", ["leave 'clerk' out", [', clerk: "Count"', ""]]],
  AURA1301: [
    "remove it from the session",
    [
      "Add it to the choice",
      ["  No:", '  Later: (b) => b.broadcast("Later", { by: "chair", … }),\n  No:'],
    ],
  ],
  AURA1302: [
    "Remove the branch",
    [
      "add it to the session",
      ["| No }", "| No | Nope }"],
      ['"Yes | No"', '"Yes | No | Nope"'],
      ['Nope: (b) => b.broadcast("No"', 'Nope: (b) => b.broadcast("Nope"'],
    ],
  ],
  AURA1303: [
    "Begin the branch with a broadcast",
    [
      "send by 'chair'",
      ['.broadcast("Yes", { by: "clerk", … })', '.send("Yes", { by: "chair", to: "clerk", … })'],
      ['.broadcast("No", { by: "chair", … })', '.send("No", { by: "chair", to: "clerk", … })'],
    ],
  ],
  AURA1304: ["send 'voter' a message first in each branch"],
  AURA1305: ["send 'clerk' a message first in each branch"],
  AURA1306: ["send 'voter' a message first in each branch"],
  AURA1307: [
    "Rename one of the steps",
    ["make them identical", ['"Done", { by: "clerk"', '"Done", { by: "chair"']],
  ],
  AURA1308: ["give them different labels"],
  AURA1309: ["send 'voter' a message first in each branch"],
  AURA1310: ["send 'clerk' a message first in each branch"],
  AURA1320: ["Pass '{ first: ROLE }' after the blocks"],
  AURA1321: ["End the block with a message to 'chair'"],
  AURA1322: [
    "after the race",
    [
      "Move commits to a message before",
      ['"first (', '"Begin . first ('],
      ["commits: true, ", ""],
      [".parallel", '.broadcast("Begin", { by: "chair", commits: true, … })\n.parallel'],
    ],
  ],
  AURA1323: [
    "Read the value of 'Tell' in an action instead",
    [
      "move this step into the block 'Tell'",
      ["Tell ) . Told", "Tell . Told )"],
      ['\n.check("Told", { at: "chair", of: "Tell" })', ""],
      [
        '.broadcast("Tell", { by: "clerk", … })',
        '.broadcast("Tell", { by: "clerk", … }).check("Told", { at: "chair", of: "Tell" })',
      ],
    ],
  ],
  AURA1324: [
    "Give it interrupts: true",
    ["a within of its own", ["text()", 'text(), within: "3d"']],
  ],
  AURA1325: [
    "make it required",
    [
      "write // @allow AURA1325",
      ['onTimeout: "absent", … }', 'onTimeout: "absent", …,\n// @allow AURA1325\n}'],
    ],
  ],
  AURA1326: ["Move interrupts there", ["leave it out", ["interrupts: true, schema: text()", "…"]]],
  AURA1327: ["Give one of them a deadline in place of interrupts"],
  AURA1328: ["Write interrupts: true in place of within"],
  AURA1329: [
    "Give 'Pay' the until of 'CheckIn'",
    [
      "move it before the race",
      ["first ( Pay . CheckIn", "Pay . first ( CheckIn"],
      ['\n    .broadcast("Pay", { by: "clerk", schema: text() })', ""],
      [
        '.parallel("Pay || Cancel", {\n  Pay:',
        '.broadcast("Pay", { by: "clerk", schema: text() }).parallel("CheckIn || Cancel", {\n  CheckIn:',
      ],
    ],
  ],
  AURA1401: ["Name an enclosing loop"],
  AURA1402: ["put one between 'rec Loop {' and 'Loop'"],
  AURA1403: [
    "move them before it",
    ["remove the later steps", [" . Answer", ""], ['.broadcast("Answer", { by: "clerk", … })', ""]],
  ],
  AURA1404: [
    "Give a positive integer",
    [
      "the name of a parameter",
      ["session:", "params: type<{ n: number }>()\nsession:"],
      ["atMost: 0", 'atMost: "n"'],
    ],
  ],
  AURA1405: ["rename one"],
  AURA1406: ["repeat it after the parallel"],
  AURA1407: ["let one path through it continue"],
  AURA1408: ["Name a step in the loop that produces a value"],
  AURA1409: [
    "add a branch that does not repeat",
    ["Write until: 'cancelled' in place of atMost", ["atMost: 3", 'until: "cancelled"']],
  ],
  AURA1410: ["Move commits to a later message of a single role"],
  AURA1411: ["Move commits to a later message without '?'"],
  AURA1412: ["Move commits to a message after the call"],
  AURA1413: ["Write one, such as 8"],
  AURA1414: [
    "Put that wait into a choreography of its own, and call that",
    ["remove checkpointEvery", [", checkpointEvery: 8", ""]],
  ],
  AURA1415: [
    "write rerun: false in the header",
    ["remove checkpointEvery", [", checkpointEvery: 8", ""]],
  ],
  AURA1416: [
    "Write rerun: false",
    ["write rerun: true", ["device: type<", "rerun: true, device: type<"]],
  ],
  AURA1430: ["Put that wait into a choreography of its own, and call that"],
  AURA1431: ["Give the message that completes an iteration commits: true"],
  AURA1432: [
    "Make it optional",
    [
      "race it with a wait at 'chair'",
      [". Report .", ". first ( Report || Due ) ."],
      [
        '.broadcast("Report", { by: "clerk", … })',
        '.parallel("Report || Due", {\nReport: (b) => b.broadcast("Report", { by: "clerk", … }),\nDue: (b) => b.wait("Due", { at: "chair", epochs: 5 }) }, { first: "chair" })',
      ],
    ],
  ],
  AURA1433: [
    "Add checkpointEvery: 8",
    ["write // @allow AURA1433", ["{ atMost: 500 }", "{ // @allow AURA1433\natMost: 500 }"]],
  ],
  AURA1435: ["let 'bank' send a required message to everyone"],
  AURA1501: ['Add helper: "…" to roles'],
  AURA1502: [
    "Remove it from roles",
    ["name one of: leader, helper", ['helper: "voter", guest:', "helper:"]],
  ],
  AURA1503: [
    "Pass a single-device role",
    [
      'add each: "voter", atLeast and within',
      ['"Audit"', '"Audit*"'],
      ['"clerk" },', '"clerk" }, each: "voter", atLeast: 2, within: 20,'],
    ],
  ],
  AURA1504: ["Map a different role to each"],
  AURA1505: ["Use a rec loop with atMost"],
  AURA1506: [
    "release it first",
    ["Take it once", [" . Retake", ""], ['.acquire("Retake", { lock: "keys", … })\n', ""]],
  ],
  AURA1507: ["Acquire it first"],
  AURA1508: ["Release it on every path"],
  AURA1509: [
    "once after the choice",
    [
      "Release it in every branch",
      ["| No }", "| No . Give }"],
      [
        '.broadcast("No", { by: "chair", … })',
        '.broadcast("No", { by: "chair", … }).release("Give", { lock: "keys", … })',
      ],
    ],
  ],
  AURA1510: ["Release it before abort"],
  AURA1511: [
    "Take the lock around the parallel",
    [
      "in one block only",
      ["Retake . Regive", "Retake"],
      [
        '.acquire("Retake", { lock: "keys", … }).release("Regive", { lock: "keys", … })',
        '.broadcast("Retake", { by: "chair", … })',
      ],
    ],
  ],
  AURA1512: ["Take the locks in one order everywhere"],
  AURA1513: ["Pass the same roles to the acquire and the release"],
  AURA1514: ["Pass the same holder"],
  AURA1515: [
    "Send 'clerk' a message after the acquire",
    [
      "move the step out of the critical section",
      ["Take . Work", "Work . Take"],
      ['.broadcast("Work", { by: "clerk", … })\n', ""],
      [".acquire", '.broadcast("Work", { by: "clerk", … })\n.acquire'],
    ],
  ],
  AURA1516: ["Name the same operation in both"],
  AURA1520: ["Add atLeast"],
  AURA1521: ["Name one of: chair"],
  AURA1522: ['Write keys: ["vault"] in the header'],
  AURA1530: ["Name the choreography that releases it"],
  AURA1531: ["Take it under one name"],
  AURA1532: ["Use acquire and release"],
  AURA1533: ["Give a lease above 300", ["shorten those waits", ['"5m"', '"10s"']]],
  AURA1601: [
    "Give broadcast within",
    ["give the header a within", ["session:", 'within: "1m"\nsession:']],
  ],
  AURA1602: [
    "Raise within to at least 20 epochs",
    ["shorten the earlier waits", ["epochs: 20", "epochs: 5"]],
  ],
  AURA1603: ["Write reason:"],
  AURA1604: ["at least 1 epoch", ["Give a duration such as '30s'", ["within: 0", 'within: "30s"']]],
  AURA1605: ["Name a family in vetoedBy"],
  AURA1606: ['write within: "30s"'],
  AURA1607: ["Give 'Ask' its own within"],
  AURA1630: [
    "Make that wait at: everyone",
    [
      "let the role that waits send 'clerk' a message after it",
      ["Rest .", "Rest . Go ."],
      [".local", '.send("Go", { by: "chair", to: "clerk", within: 60, … })\n.local'],
    ],
  ],
  AURA1631: ["Give it a schema"],
  AURA1632: [
    "give it more than 3d",
    [
      "Use the header's within",
      ["session:", 'within: "1m"\nsession:'],
      ['within: "1m", …', "event: Asked, payload: ask"],
    ],
  ],
  AURA1633: [
    "Compute the date from turn",
    [
      "from a message of the iteration",
      [
        "until: () => new Date(Date.UTC(2030, 0, 2))",
        "until: ({ Rent }) => new Date(Number(Rent.text))",
      ],
    ],
  ],
  AURA1634: [
    "Make that wait at: everyone",
    [
      "let the role that waits send 'clerk' a message after it",
      ['session: "Lesson .', 'within: "1m"\nsession: "Lesson . Go .'],
      [
        '.broadcast("Report", { by: "clerk", … })',
        '.send("Go", { by: "chair", to: "clerk" })\n.broadcast("Report", { by: "clerk" })',
      ],
    ],
  ],
  AURA1701: [
    "Give a positive integer",
    [
      "the name of a parameter",
      ["session:", "params: type<{ n: number }>()\nsession:"],
      ["atLeast: 0", 'atLeast: "n"'],
    ],
    ['"all"', ["atLeast: 0", 'atLeast: "all"']],
  ],
  AURA1702: [
    "move the check after it",
    [
      "Check a step that can happen earlier",
      ['"Seen', '"Tell . Seen'],
      ['of: "Ask"', 'of: "Tell"'],
      [".check", '.broadcast("Tell", { by: "chair", … })\n.check'],
    ],
  ],
  AURA1703: [
    "write 'Bid{any p ∈ voter}' in the session",
    ['Set atLeast to "all"', ["atLeast: 1", 'atLeast: "all"']],
    ["2 or more", ["atLeast: 1", "atLeast: 2"]],
    [
      "a parameter's name",
      ["session:", "params: type<{ n: number }>()\nsession:"],
      ["atLeast: 1", 'atLeast: "n"'],
    ],
  ],
  AURA1801: ["Correct the syntax error"],
  AURA1802: ["Write it as a string"],
  AURA1803: ["Rename one"],
  AURA1804: ["Name a text file that can be read"],
  AURA1805: ["Name a file with export const"],
  AURA1806: ["Correct the Scribble source"],
  AURA1807: [
    "read a step right after 'Answer' instead: a broadcast with pins",
    ['Add combines: "Answer"', ["at: everyone,", 'at: everyone, combines: "Answer",']],
  ],
  AURA1808: [
    "Send 'voter' an empty message in each iteration",
    ["do not read 'turn'", ["({ turn }) => turn", "() => 1"]],
  ],
  AURA1809: ["correct the import"],
  AURA1810: ["Use Date.UTC", ["a text that ends in Z", ["2030, 0, 2", '"2030-01-02T00:00Z"']]],
  AURA1811: ["make such checks in accept"],
  AURA1812: ["pass those actions at run time"],
  AURA1830: ["Add sealed: true"],
  AURA1831: [
    "Add sealed: true",
    ["write sealed: false, here", ['to: "clerk",', 'to: "clerk", sealed: false,']],
    ["in the header", ['session: "Ask"', 'session: "Ask", sealed: false']],
  ],
  AURA1832: [
    "Make that a send or distribute with sealed: true",
    ["add sealed: false here", ["choreography: rating,", "choreography: rating, sealed: false,"]],
    ["to a header", ['session: "Rate"', 'session: "Rate", sealed: false']],
    ["to a header", ['session: "Score"', 'session: "Score", sealed: false']],
  ],
  AURA1840: ["Name a key of your own"],
  AURA1841: ["a local step of one role"],
  AURA1842: ['Write keys: ["vault"] in the header'],
};
