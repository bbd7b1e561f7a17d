// decisions/0023-what-tests-share.md explains each departure from Jest's defaults.
import { availableParallelism, totalmem } from 'node:os';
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
// To start a program, a worker copies its page tables, which is several times faster with huge pages.
process.env.GLIBC_TUNABLES =
  'glibc.malloc.hugetlb=1:glibc.malloc.mmap_threshold=33554432:glibc.malloc.trim_threshold=134217728';

// One more than there are cores, because many tests wait for a disk or another process.
const maxWorkers = availableParallelism() + 1;

// Without these, each file has Jest's own environment and runtime.
const moduleSharing = {
  testEnvironment: '<rootDir>/test/runner/environment.js',
  // Jest would clear the objects that later files still use.
  testEnvironmentOptions: { globalsCleanup: 'off' },
  runtime: '<rootDir>/test/runner/runtime.js',
};

const swcOptions = {
  // A separate map reaches Istanbul as a string, which it copies into the module as one property for each character.
  sourceMaps: 'inline',
  inlineSourcesContent: false,
  jsc: { target: 'es2023', parser: { syntax: 'typescript' } },
  module: { type: 'es6' },
};

const shared = {
  ...(process.env.LEDGERHOLD_OWN_SANDBOXES ? {} : moduleSharing),
  roots: ['bench', 'bin', 'lambdas', 'lib', 'scripts', 'src', 'test'].map((folder) => `<rootDir>/${folder}`),
  extensionsToTreatAsEsm: ['.ts'],
  transform: { '^.+\\.ts$': ['@swc/jest', swcOptions] },
  setupFilesAfterEnv: ['<rootDir>/test/runner/setup.js'],
  moduleNameMapper: { '^fast-check$': '<rootDir>/test/runner/fast-check.js' },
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
    // Against real PostgreSQL, S3, geth and AWS emulators, or with the built CLI. The tests of a file run in order.
    {
      ...inRealTime,
      displayName: 'slow',
      testMatch: ['<rootDir>/test/**/*.slow.test.ts'],
    },
    // Seeded runs, by the thousand in virtual time and some dozens over real stores: they compute for the most part.
    {
      ...inRealTime,
      displayName: 'model',
      testMatch: ['<rootDir>/test/**/*.model.test.ts'],
    },
    // The benchmarks, at a tiny size, and whole files that repeat what the gate shows. Only `npm run test:long` runs them.
    { ...inRealTime, displayName: 'long', testMatch: ['<rootDir>/test/**/*.long.test.ts'] },
    // The stories of test/stories on real nodes, which the user names in the environment. Not part of the gate.
    { ...inRealTime, displayName: 'live', testMatch: ['<rootDir>/test/**/*.live.test.ts'] },
  ],
  showSeed: true,
  testSequencer: '<rootDir>/test/runner/sequencer.js',
  globalSetup: '<rootDir>/test/runner/global-setup.js',
  globalTeardown: '<rootDir>/test/runner/global-teardown.js',
  maxWorkers,
  // A new worker loads everything again. But Jest never frees the ES modules of a finished file.
  workerIdleMemoryLimit: totalmem() / maxWorkers > 6e9 ? '2000MB' : '1000MB',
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
