/** What logs and traces have of real sessions: what a device does, and no secret of it. */
import * as api from "@opentelemetry/api";
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-base";
import { pino } from "pino";
import { beforeAll, expect, it } from "vitest";
import { loggingTo, spansTo } from "../../../runtime/index.ts";
import type { Notice } from "../../../runtime/index.ts";
import { teamOf } from "../../hosts/device/team.ts";
import { leaksOf } from "../../protocols/leaks.ts";
import { found } from "../stage.ts";

const names = ["laptop", "phone", "tablet"];
const request = { application: "mail", context: "ada@example.org" };
const lines: string[] = [];
const exporter = new InMemorySpanExporter();
const secrets: Record<string, Uint8Array> = {};

beforeAll(async () => {
  const provider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
  const log = loggingTo(pino({ level: "trace" }, { write: (line) => void lines.push(line) }));
  const trace = spansTo(provider.getTracer("test"), api);
  const { members, until } = await teamOf(names, () => ({}), {
    observe: (notice: Notice) => {
      log(notice);
      trace(notice);
    },
    saved: (secret) => void (secrets[`saved ${Object.keys(secrets).length}`] = secret),
  });
  for (const { device } of members) secrets[device.id] = device.signing.secretKey;
  const { account } = found(members[0]);
  await until(account.makeKey("dkd", { members: names, threshold: 2 }));
  const derived = await until(account.derive(request, ["laptop", "phone"]));
  secrets["derived"] = derived.secretKey;
});

it("a log has each step of each device, and no secret", () => {
  const said: unknown[] = lines.map((line): unknown => JSON.parse(line));
  const initiated = { protocol: "dkd", device: "laptop", step: "Initiate", kind: "wrote" };
  expect(said).toContainEqual(expect.objectContaining({ ...initiated, msg: "Initiate wrote" }));
  expect(Object.keys(secrets).length).toBeGreaterThan(10);
  expect(leaksOf([lines.join("")], secrets)).toEqual([]);
  expect(lines.join("")).not.toContain(request.context);
});

it("a session is a span, and each of its steps one in it", () => {
  const spans = exporter.getFinishedSpans();
  const whole = found(
    spans.find(
      ({ name, attributes }) => name === "dkd" && attributes["aura.role"] === "coordinator",
    ),
  );
  const { spanId } = whole.spanContext();
  const steps = spans.filter(({ parentSpanContext }) => parentSpanContext?.spanId === spanId);
  expect(steps.map(({ name }) => name).filter((name, at, all) => all.indexOf(name) === at)).toEqual(
    ["Initiate", "Describe", "Commit", "Reveal", "Aggregate", "Finalize", "end"],
  );
  const told = spans.map(({ name, attributes, events, status }) => [
    name,
    attributes,
    events,
    status,
  ]);
  expect(leaksOf([told], secrets)).toEqual([]);
});
