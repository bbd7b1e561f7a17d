// Loaded into the CDK CLI, and into the app that it runs, when they deploy to an emulator.

// The CLI polls CloudFormation every 5 seconds and has no option for that. The emulator needs a fraction of a second.
const { setTimeout } = globalThis;
globalThis.setTimeout = Object.defineProperties((callback, ms, ...args) => {
  const isPoll = ms === 5_000 && new Error().stack.includes('at waitFor ');
  return setTimeout(callback, isPoll ? 250 : ms, ...args);
}, Object.getOwnPropertyDescriptors(setTimeout));
