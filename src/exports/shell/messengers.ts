export * from '../legacy/shell/messengers.ts';
