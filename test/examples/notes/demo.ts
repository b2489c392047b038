/** `npm run tabs`: a relay, and the notes example on this repository's build. */
import { resolve } from "node:path";
import { createServer } from "vite";
import { startRelay } from "../../../hosts/relay/index.ts";
import { thisPackage } from "./this-package.ts";

const relay = await startRelay({ host: "127.0.0.1", port: 4711, folder: ".aura/relay" });
process.env["VITE_RELAY"] = relay.url;
process.env["VITE_COOLDOWN_SECONDS"] = "10";
const server = await createServer({
  root: "examples/15-notes",
  cacheDir: resolve("node_modules/.vite-notes"),
  plugins: [thisPackage],
  server: { host: "127.0.0.1", port: 4712, strictPort: true },
});
await server.listen();

process.stdout.write(`Encrypted notes. Each address is another device:

  http://localhost:4712/                 Create an account and its recovery kit, and write a note
  http://localhost:4712/?profile=phone   Join with the code from Devices > Link a device
  http://localhost:4712/?profile=friend  Join with the code from Devices > Invite a guardian
  http://localhost:4712/?profile=new     Recover the account, with the kit's words or the friend's code

Open one address twice to move a device between tabs. Ctrl-C stops the relay and the page.
`);
