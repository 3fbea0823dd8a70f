"""What users do with a build. Each scene notes the facts that programs may rely on."""
