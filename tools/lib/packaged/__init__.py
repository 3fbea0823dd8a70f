"""Parts of the soak "packages": the wheel, the certificates that it finds, and the container image."""
