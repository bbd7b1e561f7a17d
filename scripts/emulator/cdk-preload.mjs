// Loaded into the CDK CLI, and into the app that it runs, when they deploy to an emulator.
import fs from 'node:fs';
import './tls-preload.mjs';

// The CLI polls CloudFormation every 5 seconds and has no option for that. The emulator needs a fraction of a second.
const { setTimeout } = globalThis;
globalThis.setTimeout = Object.defineProperties((callback, ms, ...args) => {
  const isPoll = ms === 5_000 && new Error().stack.includes('at waitFor ');
  return setTimeout(callback, isPoll ? 250 : ms, ...args);
}, Object.getOwnPropertyDescriptors(setTimeout));

// For each event of a stack, the CLI reads and parses the stack's metadata twice: half of a deployment's CPU time.
const { readFileSync } = fs;
const { parse } = JSON;
let metadata;

fs.readFileSync = (path, options) => {
  if (typeof path !== 'string' || !path.endsWith('.metadata.json') || options !== 'utf-8') {
    return readFileSync(path, options);
  }
  const version = `${path} ${fs.statSync(path).mtimeMs}`;
  if (metadata?.version !== version) {
    const text = readFileSync(path, options);
    metadata = { version, text, value: parse(text) };
  }
  return metadata.text;
};
JSON.parse = (text, reviver) =>
  metadata !== undefined && text === metadata.text && reviver === undefined ? metadata.value : parse(text, reviver);
