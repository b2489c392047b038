/**
 * `npm run bench` runs all measurements; `npm run bench -- types` the ones that are named. `types
 * --budgets` compares what has a budget with it, and fails where one is exceeded; `--update` lowers
 * the budgets to what was measured.
 */
import { benchAgeing } from "./ageing/index.ts";
import { benchMethods } from "./ageing/methods.ts";
import { benchBundle } from "./bundle.ts";
import { benchCompletion } from "./completion.ts";
import { benchDkd } from "./dkd.ts";
import { benchDocuments } from "./documents/index.ts";
import { benchDurable } from "./durable/index.ts";
import { benchEditor } from "./editor.ts";
import { benchImport } from "./import.ts";
import { benchLedger } from "./ledger.ts";
import { benchMessage } from "./message.ts";
import { benchMonitor } from "./monitor.ts";
import { benchNetwork } from "./network.ts";
import { benchPage } from "./page.ts";
import { benchRecovery } from "./recovery.ts";
import { benchRelay } from "./relay.ts";
import { benchReplicateWith } from "./replicate-with.ts";
import { benchRows } from "./rows.ts";
import { benchSign } from "./sign.ts";
import { benchSignatures } from "./signatures.ts";
import { benchSimulator } from "./simulator.ts";
import { benchStart } from "./start.ts";
import { benchStrategies } from "./strategies.ts";
import { benchStream } from "./stream.ts";
import { checkTypeBudgets } from "./type-budgets.ts";
import { benchTypes } from "./types.ts";
import { benchServe } from "./serve.ts";
import { benchCommits, benchStores } from "./serve-stores.ts";
import { benchWatch } from "./watch.ts";
import { benchWorkflow } from "./workflow/index.ts";

const benches: Readonly<Record<string, (print: (line: string) => void) => void | Promise<void>>> = {
  ageing: benchAgeing,
  bundle: benchBundle,
  completion: benchCompletion,
  dkd: benchDkd,
  documents: benchDocuments,
  durable: benchDurable,
  editor: benchEditor,
  import: benchImport,
  ledger: benchLedger,
  message: benchMessage,
  methods: benchMethods,
  monitor: benchMonitor,
  network: benchNetwork,
  page: benchPage,
  recovery: benchRecovery,
  relay: benchRelay,
  "replicate-with": benchReplicateWith,
  rows: benchRows,
  serve: benchServe,
  "serve-commits": benchCommits,
  "serve-stores": benchStores,
  sign: benchSign,
  signatures: benchSignatures,
  simulator: benchSimulator,
  start: benchStart,
  strategies: benchStrategies,
  stream: benchStream,
  types: benchTypes,
  watch: benchWatch,
  workflow: benchWorkflow,
};

const flags = new Set(["--budgets", "--update"]);
const named = process.argv.slice(2).filter((word) => !flags.has(word));
const unknown = named.find((name) => !Object.hasOwn(benches, name));
if (unknown !== undefined) {
  console.error(
    `There is no measurement '${unknown}'. Name some of: ${Object.keys(benches).join(", ")}.`,
  );
  process.exitCode = 2;
} else if (process.argv.some((word) => flags.has(word))) {
  if (!checkTypeBudgets(process.argv.includes("--update"), console.log)) {
    console.error("The types cost more than their budget in test/bench/type-budgets.json.");
    process.exitCode = 1;
  }
} else {
  for (const name of named.length === 0 ? Object.keys(benches) : named) {
    console.log(`\n# ${name}`);
    await benches[name]?.(console.log);
  }
}
