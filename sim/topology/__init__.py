"""The file that describes a platform, and the types of a plan. ``ecommerce.yaml`` is the documented platform."""
