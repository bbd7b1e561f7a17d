export { ACCOUNT, type Ministack, REGION, startMinistack } from '#scripts/emulator/ministack.ts';
