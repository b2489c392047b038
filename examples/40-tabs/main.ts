/**
 * An account whose devices are tabs of a browser, and payments that two of three have to approve. This is all that runs
 * on a server: a relay, and the page.
 *
 *     npm run tabs
 */
import { startRelay } from "../../agent/relay/index.ts";
import { serveApp } from "./app.ts";

const relay = await startRelay({ host: "127.0.0.1", port: 4711, folder: ".aura/relay" });
const { url } = await serveApp(relay.url, 4712);
console.log(`Open ${url} in a browser, and click on "Add a phone".`);
