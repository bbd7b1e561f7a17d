// decisions/0023-what-tests-share.md explains the two tiers, and each departure from Jest's defaults.
import { availableParallelism } from 'node:os';
import { join } from 'node:path';

// Workers and the programs that tests start inherit these.
// CDK's own validation of templates takes seconds in each file and fails no test. `npx cdk synth` runs it.
process.env.CDK_VALIDATION = 'false';
// Nor does it record where each resource was created.
process.env.CDK_CONTEXT_JSON = JSON.stringify({ 'aws:cdk:disable-creation-stack-traces': true });
// No SDK may ask a metadata service for credentials.
process.env.AWS_EC2_METADATA_DISABLED = 'true';
process.env.METADATA_SERVER_DETECTION = 'none';
// No test may depend on the machine's own certificates.
delete process.env.AWS_CA_BUNDLE;
// A recovery would watch its node for ten seconds.
process.env.LEDGERHOLD_STAY = '0';
// Dozens of tests start `node`, each time with the same hundreds of modules.
process.env.NODE_COMPILE_CACHE ??= join(import.meta.dirname, 'node_modules/.cache/compiled');

// One more than there are cores, because many tests wait for a disk or another process.
const maxWorkers = availableParallelism() + 1;

const isCpuLogged = process.env.LEDGERHOLD_CPU_LOG !== undefined;
const setupFiles = [...(isCpuLogged ? ['log-cpu.js'] : []), 'setup.js', 'watch-thread-pool.js'];

// Each read of a global is slow in Jest's sandbox, so a module reads these once. Jest's `sandboxInjectedGlobals` does
// the same, but only for CommonJS. A test therefore cannot replace them, unlike `Date` and the timers.
const CONSTANT_GLOBALS =
  'Array, BigInt, Buffer, Error, JSON, Map, Math, Number, Object, Promise, Set, String, Symbol, Uint8Array';

const swcOptions = {
  // A separate map reaches Istanbul as a string, which it copies into the module as one property for each character.
  sourceMaps: 'inline',
  inlineSourcesContent: false,
  jsc: {
    target: 'esnext',
    parser: { syntax: 'typescript' },
    output: { preamble: `const { ${CONSTANT_GLOBALS} } = globalThis;` },
  },
  module: { type: 'es6' },
};

const shared = {
  roots: ['bench', 'bin', 'lambdas', 'lib', 'scripts', 'src', 'test'].map((folder) => `<rootDir>/${folder}`),
  extensionsToTreatAsEsm: ['.ts'],
  // Of all packages, zod computes most in the tests.
  transform: { '\\.ts$|/node_modules/zod/.+\\.js$': ['@swc/jest', swcOptions] },
  transformIgnorePatterns: ['/node_modules/(?!zod/)'],
  setupFilesAfterEnv: setupFiles.map((file) => `<rootDir>/test/runner/${file}`),
  moduleNameMapper: {
    '^fast-check$': '<rootDir>/test/runner/fast-check.js',
    // Each file would load zod's 60 translations, which nothing uses.
    '^\\.\\./locales/index\\.js$': '<rootDir>/node_modules/zod/v4/locales/en.js',
  },
  // Clearing the globals after each file takes time, and frees no module. See `workerIdleMemoryLimit`.
  testEnvironmentOptions: { globalsCleanup: 'off' },
  clearMocks: true,
  // See test/support/clock.ts.
  globals: { TEST_CLOCK: 'running' },
};

// Real servers and the built program have their own clocks.
const inRealTime = { ...shared, globals: { TEST_CLOCK: 'real' } };

export default {
  projects: [
    // In one process: no child process, server, CDK, AWS SDK or whole command line.
    {
      ...shared,
      displayName: 'unit',
      globals: { TEST_CLOCK: 'stopped' },
      testMatch: ['<rootDir>/test/**/*.test.ts'],
      testPathIgnorePatterns: ['\\.(smoke|integration|slow|model|long|live)\\.test\\.ts$'],
    },
    // The main paths through the whole product, with only what npm installs. `npm test` runs them with the unit tests.
    { ...shared, displayName: 'smoke', testMatch: ['<rootDir>/test/**/*.smoke.test.ts'] },
    // With what a unit test may not use, against mocks. Also a file that computes for more than about four seconds.
    { ...shared, displayName: 'integration', testMatch: ['<rootDir>/test/**/*.integration.test.ts'] },
    // The gate's tests with real PostgreSQL, S3, geth, AWS emulators or the built CLI. The tests of a file run in order.
    {
      ...inRealTime,
      displayName: 'slow',
      testMatch: ['<rootDir>/test/**/*.slow.test.ts'],
    },
    // The simulations: seeded runs over fakes, which compute for the most part.
    {
      ...inRealTime,
      displayName: 'model',
      testMatch: ['<rootDir>/test/**/*.model.test.ts'],
    },
    // All other slow tests. `npm run test:long` runs them, in the parts of test/runner/parts.ts.
    { ...inRealTime, displayName: 'long', testMatch: ['<rootDir>/test/**/*.long.test.ts'] },
    // The stories of test/stories on real nodes, which the user names in the environment. Not part of the gate.
    { ...inRealTime, displayName: 'live', testMatch: ['<rootDir>/test/**/*.live.test.ts'] },
  ],
  showSeed: true,
  testSequencer: '<rootDir>/test/runner/sequencer.js',
  globalSetup: '<rootDir>/test/runner/global-setup.js',
  globalTeardown: '<rootDir>/test/runner/global-teardown.js',
  maxWorkers,
  // Jest never frees the ES modules of a finished file, and a large worker is slow to start a program.
  workerIdleMemoryLimit: '1000MB',
  // A worker with nothing left to do can take a second to exit, and after 500 ms Jest would report it as a leak.
  workerGracefulExitTimeout: 30_000,
  // One limit for all, and only for what hangs: a machine that has others to do takes its time.
  testTimeout: 600_000,
  // With V8's coverage, Jest would keep each test file's copy of the sources in memory until the run ends.
  coverageProvider: 'babel',
  // The console's page runs only in a browser.
  collectCoverageFrom: ['{lambdas,lib,src}/**/*.ts', '!**/*.d.ts', '!src/web/page/**'],
  coverageReporters: ['text-summary', 'lcov'],
};
