// Stands for zod's dozens of translations. Nothing uses them, and each test file would load them all again.
export {};
