export const CLOSE_CHANNELS = 'close-channels';
