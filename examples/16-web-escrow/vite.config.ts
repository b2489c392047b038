import react from "@vitejs/plugin-react";
import aura from "aura-choreography/vite";
import { defineConfig } from "vite";

export default defineConfig({ plugins: [aura(), react()], resolve: { tsconfigPaths: true } });
