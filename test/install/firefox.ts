/** Firefox, from `FIREFOX` or the path. Playwright drives only its own build, so the page posts its results. */
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import express from "express";
import { expect, onTestFinished } from "vitest";
import { freePort } from "../hosts/database/pgbouncer.ts";
import { tools } from "../tools.ts";
import { start } from "./processes.ts";

const firefox = tools.Firefox;

/** Turns background requests off. Any that remain go to the page's server as their proxy, and end there. */
const preferences = (port: number): object => ({
  "network.proxy.type": 1,
  "network.proxy.http": "127.0.0.1",
  "network.proxy.http_port": port,
  "network.proxy.ssl": "127.0.0.1",
  "network.proxy.ssl_port": port,
  "network.proxy.failover_direct": false,
  "network.proxy.allow_bypass": false,
  "network.dns.forceResolve": "127.0.0.1",
  "network.trr.mode": 5,
  "network.captive-portal-service.enabled": false,
  "network.connectivity-service.enabled": false,
  "app.normandy.enabled": false,
  "datareporting.policy.dataSubmissionEnabled": false,
  "datareporting.healthreport.uploadEnabled": false,
  "dom.push.connection.enabled": false,
  "extensions.update.enabled": false,
  "browser.startup.homepage_override.mstone": "ignore",
  "media.peerconnection.ice.relay_only": true,
  "media.peerconnection.ice.obfuscate_host_addresses": false,
});

/** Runs `page.js` of the folder `site`, and returns what it posts to `/report` before `"end"`. */
export async function reportsInFirefox(site: string, hash: string): Promise<readonly unknown[]> {
  if (firefox === undefined) throw new Error("Install firefox-esr, or set FIREFOX to its path");
  const reports: unknown[] = [];
  const port = await freePort();
  writeFileSync(join(site, "index.html"), '<script type="module" src="page.js"></script>');
  const server = express()
    .use(express.static(site))
    .post("/report", express.text(), (request, response) => {
      reports.push(JSON.parse(String(request.body)));
      response.end();
    })
    .listen(port, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const profile = `${site}-profile`;
  const lines = Object.entries(preferences(port)).map(
    ([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`,
  );
  mkdirSync(profile);
  writeFileSync(join(profile, "user.js"), lines.join(""));
  start(
    site,
    firefox,
    "--headless",
    "--no-remote",
    "--profile",
    profile,
    `http://127.0.0.1:${port}/#${hash}`,
  );
  await expect.poll(() => reports, { timeout: 150_000 }).toContain("end");
  return reports.slice(0, -1);
}
