"""What deploy/update-docs and deploy/build-site share."""
